/** Finds the forks of a task, and the tasks that resumed it. */
import type { Client } from '@temporalio/client';
import { forkId, resumeId } from '../../core/naming/names';
import { type ExecutionStatus, executionStatus } from '../listing/execution-status';
import { forkMemo } from './fork';
import { undoStatusOf } from './undo-status';
import { describeWorkflow } from './shared-reads';

/** A task with the tasks that were forked from it or resumed it. */
export interface TaskLineage {
  readonly id: string;
  /** `gone`: the task is past the server's retention, or on another server. */
  readonly status: ExecutionStatus | 'gone';
  /** Number of the last event that the fork shares with its original. Absent if the task is not a fork. */
  readonly forkedAt?: number;
  /** True if the task resumes one that was cut off. */
  readonly resumes?: true;
  /** True if it resumes a completed task in order to undo it. */
  readonly undoes?: true;
  readonly children: readonly TaskLineage[];
}

/** Returns the lineage of the task `id`, starting at its oldest known ancestor. Needs no worker. */
export async function readLineage(client: Client, id: string): Promise<TaskLineage> {
  return lineage(client, oldestAncestor(id));
}

function oldestAncestor(id: string): string {
  const parent = /^(.+)\.(?:fork-[1-9][0-9]*|resume)$/.exec(id)?.[1];
  return parent === undefined ? id : oldestAncestor(parent);
}

async function lineage(client: Client, id: string): Promise<TaskLineage> {
  const found = await describeWorkflow(client, id);
  const of = forkMemo(found?.memo);
  const children: TaskLineage[] = [];
  const resumed = await describeWorkflow(client, resumeId(id));
  if (resumed !== undefined) children.push({ ...(await lineage(client, resumeId(id))), resumes: true });
  for (let index = 1; (await describeWorkflow(client, forkId(id, index))) !== undefined; index += 1) {
    children.push(await lineage(client, forkId(id, index)));
  }
  return {
    id,
    status: found === undefined ? 'gone' : executionStatus(found),
    ...(of === undefined ? {} : { forkedAt: of.number }),
    ...(found && undoStatusOf(found) ? { undoes: true } : {}),
    children,
  };
}
