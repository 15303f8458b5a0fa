/**
 * The bundle of Cadre's workflows. A worker only accepts a bundle that was made with its own version of the
 * Temporal SDK.
 */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { DefaultLogger, Runtime } from '@temporalio/worker';
import { isRecord } from '../../core/values/json';
import { WORKFLOWS_FILE, builtFunction } from '../../util/built-function';
import { cacheFolder } from '../../storage/folders';
import { PREBUILT_BUNDLE, buildId } from '../build-id';
import { bundleWorkflowCode } from '../../util/sdk-internals/sdk-bundler';
import { withLocalBuiltIns } from './local-built-ins';
import { withoutStackTraces } from './stack-traces';
import { sdkVersion } from '../../client/sdk';

const dist = dirname(PREBUILT_BUNDLE);
/** Contains the SDK version that made the prebuilt bundle. */
const MANIFEST = join(dist, 'workflow-bundle.json');
/** Folder of the bundles that `cadre build` makes. */
export const BUILT = join(dist, 'bundles');

/**
 * Returns the bundle's file for this version of the SDK. This is the prebuilt bundle, the one of
 * {@link buildWorkflowBundle}, or one in the cache folder. The last one is made if it is missing, which takes
 * 5 to 10 s, once per version.
 */
export async function workflowBundle(): Promise<string> {
  if (builtFunction !== undefined) return join(__dirname, WORKFLOWS_FILE);
  const built = builtBundle();
  if (built !== undefined) return built;
  const file = join(cacheFolder(), 'bundles', bundleName());
  if (!existsSync(file)) {
    Runtime.instance().logger.info(
      `Bundling the workflows for version ${sdkVersion()} of the Temporal SDK, once; cadre build does it ahead of time`,
    );
    await writeBundle(file);
  }
  return file;
}

/**
 * Bundles the workflows and stores the bundle in the installed package, where every worker finds it. Returns
 * its file.
 */
export async function buildWorkflowBundle(): Promise<string> {
  const built = builtBundle();
  if (built !== undefined) return built;
  const file = join(BUILT, bundleName());
  await writeBundle(file);
  return file;
}

/** Returns the package's bundle for this version of the SDK, or undefined if there is none. */
export function builtBundle(): string | undefined {
  if (existsSync(PREBUILT_BUNDLE) && prebuiltVersion() === sdkVersion()) return PREBUILT_BUNDLE;
  const file = join(BUILT, bundleName());
  return existsSync(file) ? file : undefined;
}

function bundleName(): string {
  return `workflows-${buildId()}-sdk-${sdkVersion()}.js`;
}

/** Makes the package's prebuilt bundle. */
export async function buildPrebuilt(): Promise<void> {
  await writeBundle(PREBUILT_BUNDLE);
  await writeFile(MANIFEST, JSON.stringify({ sdk: sdkVersion() }));
}

async function writeBundle(file: string): Promise<void> {
  const { code } = await bundleWorkflowCode({
    workflowsPath: join(dist, 'workflows', 'index.js'),
    workflowInterceptorModules: [join(dist, 'workflows', 'trace-task.js')],
    preloadModules: sharedModules(),
    logger: new DefaultLogger('WARN'),
    webpackConfigHook: (config) => ({
      ...config,
      // Stack traces need the positions in the sources but not their text, which would be half of the bundle.
      devtool: 'inline-nosources-source-map',
      // Without this, webpack does not preload modules that have no side effects.
      optimization: { ...config.optimization, sideEffects: false },
    }),
  });
  await replaceFile(file, withoutStackTraces(withLocalBuiltIns(code)));
}

/** Writes a file atomically, so that a worker that is starting never reads half of it. */
export async function replaceFile(file: string, text: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  const partial = `${file}.${process.pid}`;
  await writeFile(partial, text);
  await rename(partial, file);
}

/**
 * Returns the stateless modules that all workflows of a worker share, instead of loading them once per
 * workflow.
 */
function sharedModules(): string[] {
  const stateful = new Set(['index.js', 'interceptors.js', 'saga-api.js', 'saga-guard.js']);
  return [
    '@temporalio/workflow',
    require.resolve('@noble/hashes/sha2.js'),
    ...scriptsIn(join(dist, 'core')),
    ...scriptsIn(join(dist, 'workflows')).filter((file) => !stateful.has(basename(file))),
    ...featureScripts(),
  ];
}

/** Returns the workflow code of the features. Their folder `core` counts only if they have workflows. */
function featureScripts(): string[] {
  return readdirSync(join(dist, 'features'))
    .map((feature) => join(dist, 'features', feature))
    .filter((feature) => existsSync(join(feature, 'workflow')))
    .flatMap((feature) => [join(feature, 'core'), join(feature, 'workflow')])
    .filter((folder) => existsSync(folder))
    .flatMap(scriptsIn);
}

function scriptsIn(folder: string): string[] {
  return (readdirSync(folder, { recursive: true }) as string[])
    .filter((file) => file.endsWith('.js'))
    .map((file) => join(folder, file));
}

function prebuiltVersion(): unknown {
  const manifest: unknown = existsSync(MANIFEST) ? JSON.parse(readFileSync(MANIFEST, 'utf8')) : undefined;
  return isRecord(manifest) ? manifest['sdk'] : undefined;
}
