import type { Command } from 'commander';
import { deployWorkers } from '../../client/deployment/deploy-workers';
import { type NeededVersion, type OldVersions, readOldVersions } from '../../client/deployment/old-versions';
import type { Version } from '../../client/deployment/versions';
import { CadreError } from '../../core/failures';
import { omitUndefined } from '../../core/omit-undefined';
import { deployLambdaCommand } from '../../features/lambda/cli/deploy';
import { deploymentOf } from '../../workers/deployment';
import type { Execute } from '../execute';
import { EXIT } from '../exit';
import { type CommonFlags, withCommonOptions } from '../options/connection-options';
import { wholeNumber } from '../options/whole-number';
import type { Output } from '../output';
import { reportError } from '../report-error';
import { openSession } from '../session';

interface WorkersFlags extends CommonFlags {
  readonly deployment?: string;
  readonly buildId?: string;
  readonly timeout: number;
}

/** Time limit in ms for all requests after the wait for workers. */
const SERVER_TIME_LIMIT = 60_000;

export function deployCommand(program: Command, execute: Execute): void {
  const deploy = program.command('deploy').description('send new tasks to a version of your workers');
  withCommonOptions(
    deploy
      .command('workers')
      .description('make a version current when its workers run, and list the versions that can stop')
      .option('--deployment <name>', 'name of the worker deployment (default: TEMPORAL_DEPLOYMENT_NAME)')
      .option('--build-id <id>', 'version to make current (default: TEMPORAL_WORKER_BUILD_ID)')
      .option(
        '--timeout <seconds>',
        'time to wait for its workers, from 1 to 3,600',
        wholeNumber(1, 3600),
        120,
      ),
  ).action((flags: WorkersFlags) => execute(flags, (output) => deployVersion(flags, output)));
  deployLambdaCommand(deploy, execute);
}

async function deployVersion(flags: WorkersFlags, output: Output): Promise<number> {
  const version = resolveVersion(flags);
  const { deployment, buildId } = version;
  const timeout = flags.timeout * 1000;
  const session = await openSession(flags);
  try {
    const { temporal } = session.client;
    const { cadre, file, agents, leadership } = session.config;
    const pools = file === undefined ? undefined : agents.flatMap(({ pool }) => pool ?? []);
    const team = { cadre, pools, elected: leadership === 'elected' };
    output.line(`Waiting up to ${flags.timeout} s for the workers of ${deployment} ${buildId}.`);
    await temporal.withDeadline(Date.now() + timeout + SERVER_TIME_LIMIT, async () => {
      const deployed = await deployWorkers(temporal, team, version, timeout);
      const state = deployed.changed ? 'is now current' : 'is already current';
      output.line(`${output.paint('green', '✓')} ${deployment} ${buildId} ${state}: new tasks start on it.`);
      output.line(`  queues ${deployed.queues.join(', ')}`);
      const old = await readOldVersions(temporal, cadre, version);
      writeOldVersions(old, output);
      output.value({ ...deployed, ...old });
    });
    return EXIT.done;
  } catch (error) {
    const fix = `Keep the old workers running. Check that \`cadre worker --deployment ${deployment} --build-id ${buildId}\` runs for every role and pool, then deploy again.`;
    return reportError(error, output, {}, ({ type }) => (type === 'DeploymentFailed' ? fix : undefined));
  } finally {
    await session.close();
  }
}

function resolveVersion({ deployment, buildId }: WorkersFlags): Version {
  const named = deploymentOf(omitUndefined({ name: deployment, buildId }));
  if (named !== undefined) return { deployment: named.name, buildId: named.buildId };
  throw new CadreError(
    'InputInvalid',
    'Expected --deployment and --build-id, got neither: pass the values with which the workers started',
  );
}

function writeOldVersions({ canStop, mustStay }: OldVersions, output: Output): void {
  for (const { deployment, buildId } of canStop)
    output.line(`${output.paint('green', '✓')} ${deployment} ${buildId} can stop: no task needs it.`);
  for (const one of mustStay)
    output.line(
      `${output.paint('yellow', '!')} ${one.deployment} ${one.buildId} must stay: ${formatReason(one)}.`,
    );
  if (mustStay.length > 0) output.line('  → Repeat this command later to see which versions can stop.');
}

function formatReason({ running, tasks, ramping }: NeededVersion): string {
  if (ramping) return 'Temporal sends it a share of the new tasks';
  if (running === 0) return 'work waits in its queues';
  if (tasks.length === 0) return `needed by running workflows (${running})`;
  return `needed by ${tasks.join(', ')}${running > tasks.length ? ` and ${running - tasks.length} more` : ''}`;
}
