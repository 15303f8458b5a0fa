/** Writes the folder of a function, for `cadre build lambda` and `cadre dev --serverless`. */
import { cp, realpath, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { sdkVersion } from '../../../client/sdk';
import { WORKFLOWS_FILE } from '../../../util/built-function';
import { buildId } from '../../../workers/build-id';
import { type FunctionSource, bundleFunction } from './bundle-function';
import { checkFunction } from './check-function';
import { type Packages, type Platform, copyPackages, layOutPackages } from './copy-packages';
import type { FunctionWorkflows } from './function-workflows';
import { ModulePaths, findRoot } from './module-paths';
import { CadreError } from '../../../core/errors/failures';

export interface FunctionBuild extends FunctionSource {
  readonly platform: Platform;
  /** Hash of the agents and tasks. */
  readonly team: string;
  readonly workflows: FunctionWorkflows;
  /** Files and folders to copy. */
  readonly include: readonly string[];
}

/**
 * Writes to the empty `folder`. Returns the folders of the optional packages that it has left out. Throws ConfigInvalid
 * if the function cannot be bundled or does not load.
 */
export async function writeFunction(source: FunctionBuild, folder: string): Promise<readonly string[]> {
  const { code, converters } = source.workflows;
  const model = process.env['CADRE_MODEL'] ?? '';
  const built = { sdk: sdkVersion(), build: buildId(), team: source.team, model };
  const scripts = { ...source, entry: `${converters}${source.entry}` };
  const root = findRoot(source.project, source.include);
  const paths = new ModulePaths(source.local ? undefined : await realpath(root));
  let bundle = await bundleFunction(scripts, folder, built, paths);
  await writeFile(join(folder, WORKFLOWS_FILE), code);
  await includeFiles(source.include, root, folder);
  await paths.createFolders(folder);
  const check = async (packages: Packages): Promise<readonly string[]> => {
    const layout = await layOutPackages(packages, source.platform);
    await checkFunction(source, folder, packages, layout.leftOut);
    return layout.leftOut;
  };
  let leftOut: readonly string[];
  try {
    leftOut = await check(bundle.packages);
  } catch (error) {
    if (bundle.reordered.length === 0) throw error;
    // Copies keep their order of imports. They are the second choice, because they are larger and load more slowly.
    bundle = await bundleFunction(scripts, folder, built, paths, bundle.reordered);
    leftOut = await check(bundle.packages);
  }
  await copyPackages(bundle.packages, folder, source.platform);
  return leftOut;
}

/** Copies `paths` from `root` to the same place in the function's `folder`. Throws ConfigInvalid. */
async function includeFiles(paths: readonly string[], root: string, folder: string): Promise<void> {
  for (const path of paths) {
    try {
      await cp(path, join(folder, relative(root, path)), {
        recursive: true,
        dereference: true,
        force: false,
        errorOnExist: true,
      });
    } catch (cause) {
      throw new CadreError('ConfigInvalid', `Cannot copy --include ${path}: ${(cause as Error).message}`, {
        cause,
      });
    }
  }
}
