/** The kinds of processes that run the team. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { deployFunction } from '../../../src/features/lambda/client/functions';
import { LOCAL_FUNCTIONS } from '../../../src/core/naming/names';
import type { LambdaEmulator } from '../../../src/testing/lambda/lambda-emulator';
import { BUNDLED } from '../../../src/workers/bundle/own-bundle';
import { type Cli, ROOT } from '../../support/cli';
import type { TemporaryFolder } from '../../support/temporary-folder';
import type { Backend } from './backend';
import { makeTemporaryFolder } from './sandboxes';

const TEAM = join(__dirname, '..', 'team');
const CONFIG = join(TEAM, 'cadre.config.ts');

interface HostOptions {
  readonly client: CadreClient;
  /** Its environment configures the team. */
  readonly cli: Cli;
  readonly emulator: LambdaEmulator;
  readonly backend: Backend;
}

export interface Host {
  /** Kills the team's processes with SIGKILL. New ones take over. */
  crash(): Promise<void>;
  /** Stops the team's workers with SIGSTOP, so that their connections stay open. New ones take over. */
  freeze?(): Promise<void>;
}

async function worker({ cli, backend }: HostOptions, config = CONFIG): Promise<Host> {
  let running = await backend.startWorkers(cli, config);
  return {
    async crash() {
      for (const one of running) one.kill('SIGKILL');
      await Promise.all(running.map(({ ended }) => ended));
      running = await backend.startWorkers(cli, config);
    },
    async freeze() {
      // The polls of the old workers may be about to expire. Those of new ones stay open for a whole minute.
      running.push(...(await backend.startWorkers(cli, config)));
      for (const one of running) one.kill('SIGSTOP');
      running = await backend.startWorkers(cli, config);
    },
  };
}

/** Deploys `team/lambda.ts` from its source. */
async function lambda({ client: { cadre, temporal }, cli, emulator }: HostOptions): Promise<Host> {
  await emulator.deploy(`${cadre}:1`, {
    handler: join(TEAM, 'lambda.ts'),
    timeout: 900,
    // Each invocation has its own copy of a breaker, so only a single one makes an exact number of calls.
    concurrency: 1,
    environment: {
      ...cli.environment,
      HOME: cli.folder.path,
      TMPDIR: makeTemporaryFolder(cli.folder),
      [LOCAL_FUNCTIONS]: '1',
    },
  });
  await deployFunction(temporal, cadre, { arn: emulator.arn(`${cadre}:1`) });
  return {
    async crash() {
      const running = emulator.invocations.filter((one) => one.function === cadre && one.ended === undefined);
      expect(running).not.toEqual([]);
      await Promise.all(running.map(({ id }) => emulator.kill(id)));
    },
  };
}

/** Bundles `team/workflows.ts` into a file. Otherwise each restart of a worker would do it again. */
export async function bundleWorkflows(folder: TemporaryFolder): Promise<string> {
  const file = join(folder.path, `workflows${BUNDLED}`);
  const program = `const [, module, workflows, file] = process.argv;
    require(module).bundleOwnWorkflows(workflows).then(({ code }) => fs.writeFileSync(file, code)).then(process.exit)`;
  const module = join(ROOT, 'dist', 'workers', 'bundle', 'own-workflows.js');
  await promisify(execFile)(process.execPath, ['-e', program, module, join(TEAM, 'workflows.ts'), file]);
  return file;
}

export const HOSTS = {
  worker,
  /** The stage adds `workflows` to its configuration. */
  ownWorkflows: worker,
  elected: (options: HostOptions) => worker(options, join(TEAM, 'elected.config.ts')),
  lambda,
} as const;
export type HostKind = keyof typeof HOSTS;
