/**
 * Workflows that run as long as the cadre. With worker versioning they move to the current version, so that
 * an old version can be shut down. Tasks, sagas and your own workflows stay on the version on which they
 * started, unless you start them with another behavior.
 */
import type { WorkflowDefinitionOptions } from '@temporalio/common';
import { setWorkflowOptions, workflowInfo } from '@temporalio/workflow';
import { agent } from './knowledge/agent';
import { breaker } from './breaker';
import { budget } from './budget';
import { election } from './election';
import { lock } from './saga/lock';
import { sweep } from './saga/sweep';
import { thread } from '../features/thread/workflow/thread';

/** The server refuses a versioning behavior from a worker that has only a build id and no deployment. */
const moves = (): WorkflowDefinitionOptions =>
  workflowInfo().currentDeploymentVersion?.deploymentName ? { versioningBehavior: 'AUTO_UPGRADE' } : {};

setWorkflowOptions(moves, agent);
setWorkflowOptions(moves, breaker);
setWorkflowOptions(moves, budget);
setWorkflowOptions(moves, election);
setWorkflowOptions(moves, lock);
setWorkflowOptions(moves, sweep);
setWorkflowOptions(moves, thread);

export { agent, breaker, budget, election, lock, sweep, thread };
