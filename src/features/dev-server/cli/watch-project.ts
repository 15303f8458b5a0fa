import { statSync, watchFile } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { inputInvalid } from '../../../core/failures';
import { dataFolder } from '../../../storage/folders';
import type { CommonFlags } from '../../../cli/options/connection-options';
import { SKIPPED, watchFiles } from './watch-files';
import { RC_FILE, listEnvFiles, reloadEnvFile } from '../../../storage/env-file';
import { configFile } from '../../../assembly/config';
import { importedFiles, isProjectFile } from './imported-files';

export interface WatchFlags extends CommonFlags {
  readonly watch?: readonly string[];
}

/** Time in ms to wait for more changes, because an editor or a checkout writes several files at once. */
const SETTLING = 100;
/** Interval in ms at which single files are checked. */
const POLL_INTERVAL = 300;

export function isSource(file: string): boolean {
  return /\.[cm]?[jt]sx?$/.test(file);
}

/**
 * Watches the source files in the working directory and in the folder of the configuration, the files that the
 * configuration imports, the project's `.env` and the paths of `--watch`. Reloads `.env` and calls `changed` with
 * the last file of each change. Returns a function that adds more modules with their imports.
 */
export function watchProject(
  { config, watch = [] }: WatchFlags,
  changed: (file: string) => void,
): (modules: readonly string[]) => void {
  const data = dataFolder();
  const here = process.cwd();
  const configured = config === undefined ? here : dirname(resolve(config));
  const roots = isBelow(here, configured) ? [here] : [here, configured];
  const paths = watch.map((one) => resolve(one));
  const polled = new Set<string>();
  let modules: readonly string[] = [];
  let settling: NodeJS.Timeout | undefined;

  const settle = (file: string): void => {
    // Ignore the data folder, because running tasks write to it.
    if (isBelow(data, file)) return;
    clearTimeout(settling);
    settling = setTimeout(() => {
      refreshEnvironment();
      refreshImports();
      changed(relative(here, file));
    }, SETTLING);
  };

  // Polling also works if the file does not exist yet, or if a build replaces its folder.
  const poll = (file: string): void => {
    const watched = isSource(file) ? [...roots, ...paths] : paths;
    if (polled.has(file) || watched.some((root) => isWatchedFrom(root, file))) return;
    polled.add(file);
    watchFile(file, { interval: POLL_INTERVAL }, (now, before) => {
      if (now.mtimeMs !== before.mtimeMs && !now.isDirectory()) settle(file);
    });
  };

  const refreshEnvironment = (): void => {
    try {
      listEnvFiles(configured).forEach(poll);
      reloadEnvFile(configured);
    } catch {
      // The process that loads the configuration reports the same error.
    }
  };

  const refreshImports = (): void => {
    const file = config === undefined ? configFile(undefined, here) : resolve(config);
    if (file === undefined) return;
    importedFiles([file, ...modules]).then(
      (files) => files.forEach(poll),
      (error: unknown) => process.emitWarning(`Cannot watch the imports of ${file}: ${String(error)}`),
    );
  };

  for (const root of roots) watchFiles(root, isSource, settle);
  for (const path of paths) {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) throw inputInvalid('--watch', 'a file or folder', path);
    watchFiles(stats.isDirectory() ? path : dirname(path), (file) => isBelow(path, file), settle);
  }
  poll(join(configured, RC_FILE));
  refreshEnvironment();
  refreshImports();
  return (files) => {
    modules = files.filter(isProjectFile);
    refreshImports();
  };
}

function isWatchedFrom(root: string, file: string): boolean {
  const folders = relative(root, file).split(sep).slice(0, -1);
  return isBelow(root, file) && !folders.some((name) => SKIPPED.test(name));
}

function isBelow(folder: string, path: string): boolean {
  return path === folder || path.startsWith(folder + sep);
}
