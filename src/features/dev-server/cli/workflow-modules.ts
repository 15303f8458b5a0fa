import type { LoadedConfig } from '../../../assembly/config';

/** Returns the modules that a configuration names by their paths, for the bundle of workflows. */
export function listWorkflowModules({ workflowsPath, interceptors, dataConverter }: LoadedConfig): string[] {
  return [
    workflowsPath,
    interceptors?.workflowModules,
    dataConverter?.payloadConverterPath,
    dataConverter?.failureConverterPath,
  ].flatMap((path) => path ?? []);
}
