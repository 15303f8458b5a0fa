/** The extensions that run in the workflow sandbox, and so must be in the workflow bundle. */
import type { BundleOptions } from '@temporalio/worker';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { TemporalExtensions } from '../../storage/temporal-extensions';

/** Returns true if the prebuilt bundle cannot be used. */
export function changesBundle({
  dataConverter = {},
  interceptors,
  plugins = [],
}: TemporalExtensions): boolean {
  return (
    (dataConverter.payloadConverterPath ?? dataConverter.failureConverterPath) !== undefined ||
    (interceptors?.workflowModules?.length ?? 0) > 0 ||
    plugins.some((plugin) => plugin.configureBundler !== undefined)
  );
}

/** Adds the extensions to `base`. Its own webpack hook stays, even if a plugin sets another one. */
export function extendBundle(base: BundleOptions, extensions: TemporalExtensions): BundleOptions {
  const {
    dataConverter: { payloadConverterPath, failureConverterPath } = {},
    interceptors,
    plugins,
  } = extensions;
  const { webpackConfigHook: ownHook = (config) => config, ...rest } = base;
  let options: BundleOptions = {
    ...rest,
    ...omitUndefined({ payloadConverterPath, failureConverterPath }),
    workflowInterceptorModules: [...(interceptors?.workflowModules ?? [])],
  };
  for (const plugin of plugins ?? []) options = plugin.configureBundler?.(options) ?? options;
  const { webpackConfigHook: hook = (config) => config, workflowInterceptorModules: modules = [] } = options;
  return {
    ...options,
    // The user's interceptors come first, so that they also see the compensations of a saga.
    workflowInterceptorModules: [...modules, ...(base.workflowInterceptorModules ?? [])],
    webpackConfigHook: (config) => hook(ownHook(config)),
  };
}

/** Returns the modules that the extensions add to the bundle. */
export function bundledModules(
  extensions: TemporalExtensions,
): Pick<BundleOptions, 'payloadConverterPath' | 'failureConverterPath' | 'workflowInterceptorModules'> {
  const { payloadConverterPath, failureConverterPath, workflowInterceptorModules } = extendBundle(
    { workflowsPath: '' },
    extensions,
  );
  return omitUndefined({ payloadConverterPath, failureConverterPath, workflowInterceptorModules });
}
