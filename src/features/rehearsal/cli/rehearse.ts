import type { Command } from 'commander';
import { listModels, namedModelOf } from '../../../models/agent-model';
import { wholeTeam } from '../../../activities/delegation/whole-team';
import type { Execute } from '../../../cli-kit/execute';
import { EXIT } from '../../../cli-kit/exit';
import { onInterrupt } from '../../../cli-kit/interrupt';
import { BUDGET_FLAG, budgetOf } from '../../../cli-kit/options/budget-flag';
import { type CommonFlags, withCommonOptions } from '../../../cli-kit/options/connection-options';
import { readFileOption } from '../../../cli-kit/options/file-option';
import { logLevel } from '../../../cli-kit/options/log-level';
import {
  type SelectionFlags,
  formatUnknownNames,
  selectionOfFlags,
  warnOfRetention,
  withSelectionOptions,
} from '../../../cli-kit/options/selection-flags';
import { wholeNumber } from '../../../cli-kit/options/whole-number';
import type { Output } from '../../../cli-kit/output';
import { configOf, openSessionWithServer } from '../../../cli-kit/session';
import { writeRange } from '../../../cli-kit/write-range';
import { CadreError } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { AT_ONCE_MAXIMUM } from '../../../core/task/rows';
import { scorerOf } from '../../evaluation/cli/scorer-flags';
import { type GivenOptions, checkOptions, pickSelection } from '../worker/check-options';
import { writeEstimate, writeRehearsal } from './write-rehearsal';

interface RehearseFlags
  extends CommonFlags,
    SelectionFlags,
    Pick<GivenOptions, 'model' | 'instructions' | 'baseline' | 'prose' | 'maxChanged' | 'atOnce'> {
  readonly budget?: string;
  readonly step?: string;
  readonly call?: number;
  readonly judge?: string;
  readonly scorer?: string;
}

export function rehearseCommand(program: Command, execute: Execute): void {
  const command = program
    .command('rehearse')
    .argument('[id]', 'one task, turn, batch or row instead of a selection');
  withCommonOptions(
    withSelectionOptions(command)
      .option(
        BUDGET_FLAG,
        'such as money=5, tokens=200000 or calls=100; without it, only the estimate is printed',
      )
      .option('--model <model>', "a provider/model to try instead of the agents' models")
      .option('--instructions <file>', "a text file that replaces the agent's instructions")
      .option('--baseline', 'also repeat the unchanged requests, and excuse texts whose wording varies there')
      .option(
        '--prose <field>',
        'a text field whose wording does not count, such as note, refund.note or output.reason; repeatable',
        (text: string, earlier: readonly string[] | undefined) => [
          ...(earlier ?? []),
          ...text.split(',').map((name) => name.trim()),
        ],
      )
      .option('--judge <agent>', 'an agent without tools that scores each new text against the recorded one')
      .option('--scorer <scorer>', 'exact, or a module that exports such a function')
      .option(
        '--max-changed <steps>',
        'exit with 1 if more steps change, or if any call was not compared',
        wholeNumber(0, 1_000_000),
      )
      .option('--step <id>', 'only this step of the task')
      .option(
        '--call <number>',
        'only this model call of the step, from 1; prints both answers',
        wholeNumber(1, 1_000_000),
      )
      .option(
        '--at-once <calls>',
        'calls that run at the same time (default: 10; local models: 4)',
        wholeNumber(1, AT_ONCE_MAXIMUM),
      ),
  ).action((id: string | undefined, flags: RehearseFlags) =>
    execute(flags, async (output) => run(await readOptions(id, flags), flags, output)),
  );
}

async function readOptions(id: string | undefined, flags: RehearseFlags): Promise<GivenOptions> {
  const { step, call, model, baseline, prose, maxChanged, atOnce, instructions: file } = flags;
  if (id === undefined && (step ?? call) !== undefined)
    throw new CadreError('InputInvalid', '--step and --call need the id of a task');
  if (flags.judge !== undefined && flags.scorer !== undefined)
    throw new CadreError('InputInvalid', 'A rehearsal has one scorer: choose --scorer or --judge');
  selectionOfFlags(flags);
  const options = {
    team: await configOf(flags),
    // The times stay as they were typed, so that the same command finds its rehearsal again.
    ...pickSelection(flags),
    ...omitUndefined({ model, baseline, prose, maxChanged, atOnce }),
    ...omitUndefined({ scorer: (await scorerOf(flags)) as GivenOptions['scorer'] }),
    ...(id !== undefined && { only: { id, ...omitUndefined({ step, call }) } }),
    ...(flags.budget !== undefined && { budget: budgetOf(flags.budget) }),
    ...(file !== undefined && { instructions: await readFileOption('--instructions', file) }),
  };
  checkOptions(options);
  return options;
}

function writeJudge({ agents = [] }: GivenOptions['team'], name: string | undefined, output: Output): void {
  const judge = wholeTeam(agents).find((agent) => agent.name === name);
  if (judge === undefined) return;
  const models = listModels(judge)
    .flatMap((one) => namedModelOf(one) ?? [])
    .join(', ');
  output.line(
    `The judge ${judge.name}${models && ` (${models})`} will get the texts that differ, also those in tool inputs, with their questions. The estimate does not include it.`,
  );
}

async function run(options: GivenOptions, flags: RehearseFlags, output: Output): Promise<number> {
  // The help loads every command, and must not load the worker library.
  const { rehearse } = await import('../worker/rehearse.js');
  (await import('../../../workers/runtime.js')).installRuntime(logLevel('ERROR'));
  let session: Awaited<ReturnType<typeof openSessionWithServer>> | undefined;
  const interrupt = onInterrupt(
    () => output.line('Stopping: running calls may finish. Press Ctrl-C again to stop at once.'),
    () => session?.server.kill(),
  );
  const { signal } = interrupt;
  try {
    session = await openSessionWithServer(flags, output, signal);
    await warnOfRetention(session.client.temporal, selectionOfFlags(flags), output);
    const report = await rehearse(session.client, {
      ...options,
      signal,
      onEstimate(estimate) {
        writeRange(estimate.range ?? {}, flags, output);
        writeEstimate(estimate, output);
        writeJudge(options.team, flags.judge, output);
      },
    });
    writeRehearsal(report, output);
    if (report.calls === 0)
      for (const line of formatUnknownNames(options, session.config)) output.line(`  → ${line}`);
    output.value(report);
    if (signal.aborted) return EXIT.interrupted;
    return report.passed ? EXIT.done : EXIT.failed;
  } catch (error) {
    if (!signal.aborted) throw error;
    output.line('Stopped.');
    output.value({ passed: false, stopped: { type: 'Cancelled', message: 'The rehearsal was interrupted' } });
    return EXIT.interrupted;
  } finally {
    await session?.close();
    await session?.server.stop();
    interrupt.release();
  }
}
