import type { Command } from 'commander';
import { TaskFailedError } from '../../client/task/task-failed-error';
import type { TaskHandle } from '../../assembly/task-handle';
import type { StartOptions } from '../../assembly/cadre-client';
import type { SagaInput } from '../../core/saga/saga-input';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { follow, withTeam, writeTask } from '../../cli-kit/task/follow';
import { webUiLink } from '../../cli-kit/links';
import { type Output, duration } from '../../cli-kit/output';
import { reportError } from '../../cli-kit/report-error';
import { formatResume } from '../task/resume-format';
import { knownAgents, readSaga } from './saga-source';
import type { Session } from '../../cli-kit/session';
import { formatUndone } from './undone';
import { BUDGET_FLAG, BUDGET_HELP } from '../../cli-kit/options/budget-flag';
import { type StartFlags, startOptions } from '../task/start-options';
import { CONTEXT_OPTION, TENANT_OPTION } from '../../cli-kit/options/scope-flags';

interface RunFlags extends CommonFlags, StartFlags {
  readonly follow?: boolean;
  readonly detach?: boolean;
  readonly worker: boolean;
}

export function sagaRunCommand(saga: Command, execute: Execute): void {
  withCommonOptions(
    saga
      .command('run')
      .description('run the steps of a file: either all complete, or the completed ones are undone')
      .argument('<file>', 'saga in YAML or JSON (see cadre saga check)')
      .option('--id <id>', 'id of the saga (default: random)')
      .option(
        '--upgrade',
        'with worker versions: move to each new current version instead of staying on the first one',
      )
      .option(BUDGET_FLAG, `limits of the saga, ${BUDGET_HELP}`)
      .option(...CONTEXT_OPTION)
      .option(...TENANT_OPTION)
      .option('--follow', 'print every event and the text of models as they happen')
      .option('--detach', 'start the saga, print its id, and do not wait')
      .option('--no-worker', 'start no worker here, and use those that run elsewhere'),
  ).action((file: string, flags: RunFlags) => execute(flags, (output) => run(file, flags, output)));
}

async function run(file: string, flags: RunFlags, output: Output): Promise<number> {
  const options = startOptions(flags);
  const input = await readSaga(file, await knownAgents(flags), output);
  return withTeam(
    flags,
    output,
    (session, signal) => runSaga(session, input, options, { flags, output, signal }),
    {
      leader: false,
    },
  );
}

async function runSaga(
  session: Session,
  input: SagaInput,
  options: StartOptions,
  { flags, output, signal }: { flags: RunFlags; output: Output; signal: AbortSignal },
): Promise<number> {
  const began = Date.now();
  const saga = await session.client.startSaga(input, options);
  const link = webUiLink(session.at, saga.id);
  output.line(`  saga    ${input.name}`);
  writeTask(saga, link, output);
  const left = await follow(saga, flags, link, output, signal);
  if (left !== undefined) return left;
  const webUi = link === undefined ? {} : { webUi: link };
  try {
    const outputs = await saga.result();
    const elapsed = Date.now() - began;
    output.confirm(`done in ${duration(elapsed)}`);
    output.line();
    for (const line of JSON.stringify(outputs, null, 2).split('\n')) output.line(`  ${line}`);
    output.value({ task: saga.id, status: 'completed', elapsed, ...webUi, outputs });
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof TaskFailedError)) throw error;
    return reportFailure(saga, error, output);
  }
}

async function reportFailure(saga: TaskHandle, error: TaskFailedError, output: Output): Promise<number> {
  const description = await saga.describe();
  const { phase, compensations = [] } = description.state;
  const code = reportError(error, output, { task: saga.id, status: phase.kind, compensations });
  output.line(`  ${formatResume(description) ?? formatUndone(compensations)} (cadre saga show ${saga.id})`);
  return code;
}
