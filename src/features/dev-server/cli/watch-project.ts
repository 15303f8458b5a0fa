import { statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { inputInvalid } from '../../../core/errors/failures';
import { dataFolder } from '../../../storage/folders';
import type { CommonFlags } from '../../../cli-kit/options/connection-options';
import { watchFiles } from './watch-files';
import { RC_FILE, listEnvFiles, reloadEnvFile } from '../../../util/env/env-file';
import { CONFIG_FILES } from '../../../assembly/config-files';
import { importedFiles, isProjectFile } from './imported-files';
import { WatchedFiles } from './watched-files';

export interface WatchFlags extends CommonFlags {
  readonly watch?: readonly string[];
}

export interface ProjectWatcher {
  /** Sets further modules to watch, with their imports. */
  readonly setModules: (modules: readonly string[]) => void;
  /** Counts every source file until the next change. The imports of a project that fails to load are not all known. */
  readonly watchAllSources: () => void;
}

/** Time in ms to wait for more changes, because an editor or a checkout writes several files at once. */
const SETTLING = 50;
/** Swap, backup and lock files, which editors write while you type. */
const EDITOR_FILE = /^\..+\.sw[a-px]$|~$|^\.?#/;

export function isSource(file: string): boolean {
  return /\.[cm]?[jt]sx?$/.test(file);
}

/**
 * Watches the configuration with its imports, the project's `.env` files and the paths of `--watch`. Calls
 * `changing` at once for each write. When the writes have ended, reloads `.env` and calls `changed` with the last file.
 */
export function watchProject(
  { config, watch = [] }: WatchFlags,
  changed: (file: string) => void,
  changing?: () => void,
): ProjectWatcher {
  const data = dataFolder();
  const here = process.cwd();
  const project = config === undefined ? here : dirname(resolve(config));
  const configs = (config === undefined ? CONFIG_FILES : [config]).map((file) => resolve(file));
  let envFiles: readonly string[] = [];
  let modules: readonly string[] = [];
  let scanning = Promise.resolve();
  let countsAllSources = false;
  let settling: NodeJS.Timeout | undefined;

  const settle = (file: string): void => {
    // Ignore the data folder, because running tasks write to it.
    if (isBelow(data, file)) return;
    changing?.();
    clearTimeout(settling);
    settling = setTimeout(() => {
      countsAllSources = false;
      refreshEnvironment();
      changed(relative(here, file));
      refreshImports();
    }, SETTLING);
  };
  const files = new WatchedFiles(settle);

  const refreshEnvironment = (): void => {
    try {
      envFiles = listEnvFiles(project);
      reloadEnvFile(project);
    } catch {
      // The process that loads the configuration reports the same error.
    }
  };

  const setImports = (imports: Iterable<string>): void =>
    files.replace([...configs, join(project, RC_FILE), ...envFiles, ...imports]);

  const refreshImports = (): void => {
    scanning = scanning
      .then(async () => setImports(await importedFiles([...configs, ...modules])))
      .catch((error: unknown) =>
        process.emitWarning(`Cannot watch the imports in ${project}: ${String(error)}`),
      );
  };

  const mayFixProject = (file: string): boolean =>
    countsAllSources && !files.has(file) && (isSource(file) || basename(file) === 'package.json');
  for (const root of isBelow(here, project) ? [here] : [here, project])
    watchFiles(root, mayFixProject, settle);
  for (const path of watch.map((one) => resolve(one))) {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) throw inputInvalid('--watch', 'a file or folder', path);
    const counts = (file: string): boolean =>
      file === path || (isBelow(path, file) && !EDITOR_FILE.test(basename(file)));
    watchFiles(stats.isDirectory() ? path : dirname(path), counts, settle);
  }
  refreshEnvironment();
  setImports([]);
  refreshImports();
  return {
    setModules(loaded) {
      const own = loaded.filter(isProjectFile);
      if (own.join() === modules.join()) return;
      modules = own;
      refreshImports();
    },
    watchAllSources() {
      countsAllSources = true;
    },
  };
}

function isBelow(folder: string, path: string): boolean {
  return path === folder || path.startsWith(folder + sep);
}
