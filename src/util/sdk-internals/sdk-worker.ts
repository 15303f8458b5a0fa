/** The types with which the Temporal SDK's worker creates workflows. They have no public form. */
export type { Workflow, WorkflowCreator } from '@temporalio/worker/lib/workflow/interface';
export type { WorkflowBundleWithSourceMapAndFilename as Bundle } from '@temporalio/worker/lib/workflow/workflow-worker-thread/input';
