/** Writes the folder of a function, for `cadre build lambda` and `cadre dev --serverless`. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sdkVersion } from '../../../client/sdk';
import { WORKFLOWS_FILE } from '../../../util/built-function';
import { buildId } from '../../../workers/build-id';
import { type FunctionSource, bundleFunction } from './bundle-function';
import { checkFunction } from './check-function';
import { type Platform, copyPackages } from './copy-packages';
import { includeFiles } from './include-files';
import type { FunctionWorkflows } from './function-workflows';

export interface FunctionBuild extends FunctionSource {
  readonly platform: Platform;
  /** Hash of the agents and tasks. */
  readonly team: string;
  readonly workflows: FunctionWorkflows;
  /** Files and folders of the project to copy. */
  readonly include: readonly string[];
}

/** Writes to the empty `folder`. Throws ConfigInvalid if the function cannot be bundled or does not load. */
export async function writeFunction(source: FunctionBuild, folder: string): Promise<void> {
  const { code, converters } = source.workflows;
  const model = process.env['CADRE_MODEL'] ?? '';
  const packages = await bundleFunction({ ...source, entry: `${converters}${source.entry}` }, folder, {
    sdk: sdkVersion(),
    build: buildId(),
    team: source.team,
    model,
  });
  await writeFile(join(folder, WORKFLOWS_FILE), code);
  await includeFiles(source.include, source.project, folder);
  await checkFunction(source, folder, packages);
  await copyPackages(packages, folder, source.platform);
}
