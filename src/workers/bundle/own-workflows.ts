/** Bundles a project's own workflows together with Cadre's. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { createContext, runInContext } from 'node:vm';
import { type BundleOptions, Runtime } from '@temporalio/worker';
import { WORKFLOW_NAME_TAKEN } from '../../core/team/combine-workflows';
import { CadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import type { TemporalExtensions } from '../../storage/temporal-extensions';
import { createWebpackFallback } from '../compile/alias-fallbacks';
import { extendBundle } from '../extensions/bundle-extensions';
import { bundleWorkflowCode, withWorkflowsLoaded } from '../../util/sdk-internals/sdk-bundler';
import { CODE } from '../../util/package-folders';

const WORKFLOWS = join(CODE, 'workflows');

export interface OwnBundle {
  readonly code: string;
  /** All source files of the bundle. */
  readonly files: readonly string[];
}

/**
 * Bundles the workflows that the module `workflowsPath` exports, together with Cadre's and with the
 * extensions. Throws ConfigInvalid if one of them has a name that Cadre uses.
 */
export async function bundleOwnWorkflows(
  workflowsPath: string | undefined,
  extensions: TemporalExtensions = {},
): Promise<OwnBundle> {
  let files: readonly string[] = [];
  const options: BundleOptions = {
    workflowsPath: join(WORKFLOWS, 'with-own'),
    workflowInterceptorModules: [
      join(WORKFLOWS, 'trace-task'),
      ...(workflowsPath === undefined ? [] : [join(WORKFLOWS, 'interceptors')]),
    ],
    logger: Runtime.instance().logger,
    webpackConfigHook: (config) => ({
      ...config,
      module: {
        ...config.module,
        rules: [
          ...(config.module?.rules ?? []),
          // The project's `paths` and `baseUrl` must not apply to the imports of installed packages.
          { test: /\.[cm]?tsx?$/, exclude: /node_modules/, resolve: { tsconfig: true } },
        ],
      },
      plugins: [
        ...(config.plugins ?? []),
        createWebpackFallback(),
        (compiler) =>
          compiler.hooks.done.tap('cadre', ({ compilation }) => {
            files = [...compilation.fileDependencies].filter(isFile).sort();
          }),
      ],
      resolve: {
        ...config.resolve,
        alias: {
          ...(config.resolve?.alias as Record<string, string> | undefined),
          'cadre-own-workflows$': workflowsPath ?? false,
          // `paths` in tsconfig.json could select a second copy, whose workflows would clash with these.
          'cadre/workflow$': WORKFLOWS,
        },
      },
    }),
  };
  const { code } = await bundleWorkflowCode(extendBundle(options, extensions));
  const problem = nameProblem(code);
  if (problem !== undefined) throw new CadreError('ConfigInvalid', `${workflowsPath}: ${problem}`);
  return { code, files };
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
}

/**
 * Returns the error of `combineWorkflows` about a workflow name, if any. Loads the bundle once to find it.
 * Some workflow code can only be loaded in a running workflow. Such a bundle is checked when its first
 * workflow starts.
 */
function nameProblem(code: string): string | undefined {
  const context = createContext({
    __webpack_module_cache__: {},
    AbortController,
    AsyncLocalStorage,
    TextDecoder,
    TextEncoder,
    URL,
    URLSearchParams,
    console,
  });
  try {
    runInContext(withWorkflowsLoaded(code), context, { timeout: LOAD_TIMEOUT });
  } catch (error) {
    if (isRecord(error) && error['name'] === WORKFLOW_NAME_TAKEN) return String(error['message']);
  }
  return undefined;
}

/** In ms. */
const LOAD_TIMEOUT = 10_000;
