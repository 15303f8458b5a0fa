/** Writes the folder of a function, for `cadre build lambda` and `cadre dev --serverless`. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sdkVersion } from '../../client/sdk';
import { CadreError, isCadreError } from '../../core/failures';
import { WORKFLOWS_FILE } from '../../storage/built-function';
import { buildId } from '../build-id';
import { bundleOwnWorkflows } from '../own-workflows';
import { workflowBundle } from '../workflow-bundle';
import { type FunctionSource, bundleFunction } from './bundle-function';
import { checkFunction } from './check-function';
import { type Platform, copyPackages } from './copy-packages';
import { includeFiles } from './include-files';

export interface FunctionBuild extends FunctionSource {
  readonly platform: Platform;
  /** Hash of the agents and tasks. */
  readonly team: string;
  readonly workflowsPath: string | undefined;
  /** Files and folders of the project to copy. */
  readonly include: readonly string[];
}

/** Writes to the empty `folder`. Throws ConfigInvalid if the function cannot be bundled or does not load. */
export async function writeFunction(source: FunctionBuild, folder: string): Promise<void> {
  const workflows = await workflowCode(source.workflowsPath);
  const model = process.env['CADRE_MODEL'] ?? '';
  const packages = await bundleFunction(source, folder, {
    sdk: sdkVersion(),
    build: buildId(),
    team: source.team,
    model,
  });
  await writeFile(join(folder, WORKFLOWS_FILE), workflows);
  await includeFiles(source.include, source.project, folder);
  await checkFunction(source, folder, packages);
  await copyPackages(packages, folder, source.platform);
}

async function workflowCode(path: string | undefined): Promise<string> {
  if (path === undefined) return readFile(await workflowBundle(), 'utf8');
  try {
    return (await bundleOwnWorkflows(path)).code;
  } catch (cause) {
    if (isCadreError(cause)) throw cause;
    throw new CadreError('ConfigInvalid', `Cannot bundle ${path}: its errors are above`, { cause });
  }
}
