/** The private API of the bundler in Temporal's SDK. `sdk-client.ts` has the rules of this folder. */
import * as sdk from '@temporalio/worker';

/**
 * Bundles workflows with the Temporal SDK. SDK 1.28 loads its bundler with `import()`, which Jest refuses
 * unless Node runs with an experimental flag. There, this function loads the bundler itself.
 */
export async function bundleWorkflowCode(
  options: sdk.BundleOptions,
): Promise<sdk.WorkflowBundleWithSourceMap> {
  try {
    return await sdk.bundleWorkflowCode(options);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_VM_DYNAMIC_IMPORT_CALLBACK_MISSING_FLAG') throw error;
    const bundler = require('@temporalio/worker/lib/workflow/bundler') as Pick<
      typeof sdk,
      'bundleWorkflowCode'
    >;
    return bundler.bundleWorkflowCode(options);
  }
}

/** Returns a script that runs the code of a bundle, and then loads its workflows. */
export function withWorkflowsLoaded(code: string): string {
  return `${code}\n;__TEMPORAL__.importWorkflows();`;
}
