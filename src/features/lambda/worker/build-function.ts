/** Builds the deployment folder of an AWS Lambda function that runs a cadre. */
import { existsSync, readdirSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { CadreError } from '../../../core/errors/failures';
import { CONFIGURATIONS, WORKFLOWS_FILE } from '../../../util/built-function';
import type { LoadedConfig } from '../../../assembly/config';
import { importModule } from '../../../workers/compile/load-module';
import { teamHash } from '../../../workers/hashes/team-hash';
import { WORKFLOW_THREAD_FILE } from './bundle-function';
import { type FunctionSize, checkSize, sizeOf } from './function-size';
import { needsShell } from './needs-shell';
import { writeFunction } from './write-function';
import { functionWorkflows } from './function-workflows';

/** Processor architectures of AWS Lambda. */
export const ARCHITECTURES = ['x64', 'arm64'] as const;
export type Architecture = (typeof ARCHITECTURES)[number];

export interface FunctionFolder extends FunctionSize {
  readonly folder: string;
  /** Folders of the optional packages that have no native code for the function's platform. */
  readonly leftOut: readonly string[];
}

/**
 * Bundles the module `file`, which exports `handler`, into `folder`, and copies the paths in `include`. Throws
 * ConfigInvalid if there is no such module, if the folder contains other files, if a workspace needs just-bash
 * and it is missing, or if the function does not load or is too large.
 */
export async function buildFunction(
  file: string,
  folder: string,
  architecture: Architecture,
  include: readonly string[] = [],
): Promise<FunctionFolder> {
  const path = resolve(file);
  const config = await configurationOf(path);
  const { agents, tasks, workflowsPath } = config;
  const source = {
    // `export *` does not cover the exports of a CommonJS module.
    entry: `export * from ${JSON.stringify(path)}; export { handler } from ${JSON.stringify(path)};`,
    project: dirname(path),
    local: false,
    hasShell: needsShell(agents),
    platform: { os: 'linux', cpu: architecture },
    team: teamHash(agents, tasks),
    include,
  };
  await emptyFolder(folder);
  try {
    const workflows = await functionWorkflows(workflowsPath, config);
    const leftOut = await writeFunction({ ...source, workflows }, folder);
    const size = await sizeOf(folder);
    checkSize(size);
    return { folder, ...size, leftOut };
  } catch (error) {
    // The template of an earlier build must not deploy a broken function.
    await removeContents(folder);
    throw error;
  }
}

/** Returns the configuration that `file` passes to `lambdaWorker`. */
async function configurationOf(file: string): Promise<LoadedConfig> {
  if (!existsSync(file)) {
    throw new CadreError('ConfigInvalid', `There is no file ${file}. ${EXPECTED}`);
  }
  const configurations: LoadedConfig[] = [];
  const globals = globalThis as { [CONFIGURATIONS]?: LoadedConfig[] };
  const root = process.env['LAMBDA_TASK_ROOT'];
  globals[CONFIGURATIONS] = configurations;
  // Paths in a configuration are relative to this folder.
  process.env['LAMBDA_TASK_ROOT'] = dirname(file);
  try {
    const { exports } = await importModule(file);
    const { handler, default: wrapped } = exports as { handler?: unknown; default?: { handler?: unknown } };
    const [configuration] = configurations;
    if (typeof (handler ?? wrapped?.handler) === 'function' && configuration !== undefined)
      return configuration;
  } finally {
    delete globals[CONFIGURATIONS];
    if (root === undefined) delete process.env['LAMBDA_TASK_ROOT'];
    else process.env['LAMBDA_TASK_ROOT'] = root;
  }
  throw new CadreError('ConfigInvalid', `${file} exports no \`handler\` of \`lambdaWorker\`. ${EXPECTED}`);
}

const EXPECTED = `Expected a module such as:

  import { lambdaWorker } from 'cadre/lambda';
  import config from './cadre.config';

  export const handler = lambdaWorker(config);`;

/** Removes an earlier build from `folder`. Throws ConfigInvalid if the folder contains anything else. */
async function emptyFolder(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  const names = readdirSync(folder);
  if (names.length === 0) return;
  // Projects often have a `workflows.js` too, but not the script of the SDK's worker thread.
  if (!names.includes(WORKFLOWS_FILE) || !names.includes(WORKFLOW_THREAD_FILE))
    throw new CadreError('ConfigInvalid', `Expected an empty folder, or one of an earlier build: ${folder}`);
  await removeContents(folder);
}

async function removeContents(folder: string): Promise<void> {
  await Promise.all(readdirSync(folder).map((name) => rm(join(folder, name), { recursive: true })));
}
