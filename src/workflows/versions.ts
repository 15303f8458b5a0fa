/**
 * Workflows that run as long as the cadre. With worker versioning they move to the current version, so that
 * an old version can be shut down. Tasks, sagas and your own workflows stay on the version on which they
 * started, unless you start them with another behavior.
 */
import type { WorkflowDefinitionOptions } from '@temporalio/common';
import { setWorkflowOptions, workflowInfo } from '@temporalio/workflow';
import { agent } from './crdt/replica';
import { breaker } from './breaker/breaker';
import { budget } from './budget';
import { election } from './election/election';
import { lock } from './saga/lock';
import { sweep } from './saga/sweep';

/** The server refuses a versioning behavior from a worker that has only a build id and no deployment. */
const moves = (): WorkflowDefinitionOptions =>
  workflowInfo().currentDeploymentVersion?.deploymentName ? { versioningBehavior: 'AUTO_UPGRADE' } : {};

/** Lets a workflow move to the current version. Call it when the module is loaded. */
export function followCurrentVersion(workflow: Parameters<typeof setWorkflowOptions>[1]): void {
  setWorkflowOptions(moves, workflow);
}

for (const workflow of [agent, breaker, budget, election, lock, sweep]) followCurrentVersion(workflow);

export { agent, breaker, budget, election, lock, sweep };
