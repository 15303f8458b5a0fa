/** Reads the calls that one task made from its plan and from `run`. It reads history, so it needs no worker. */
import type { Client } from '@temporalio/client';
import { readFacts } from '../../../client/event-log/history-reader';
import type { TaskSummary } from '../../../client/task/list-tasks';
import { callersOf } from '../../../core/delegation/call-tree';
import { TaskProjection } from '../../../core/event-log/projection';
import { type TaskState, stepState } from '../../../core/event-log/state';
import { PERSON } from '../../../core/naming/names';
import { isToolAgentName } from '../../../core/naming/tool-agent';
import { agentsThatRan } from '../../../core/task/labels';
import type { Step } from '../../../core/task/plan';
import type { MemberName, RecentCall } from '../member-api';

const CLIENT: MemberName = { kind: 'client', name: 'client' };
const ASSIGNER: MemberName = { kind: 'agent', name: 'assigner' };

/** Reads only the last run, which has the whole state of the task. */
export async function readTaskCalls(client: Client, { id, runId, task }: TaskSummary): Promise<RecentCall[]> {
  const projection = new TaskProjection();
  const assigned = new Set<string>();
  for await (const fact of readFacts(client, id, { firstRunId: runId, lastRunId: runId })) {
    for (const event of projection.next(fact)) {
      if (event.type === 'assigned' && event.by === ASSIGNER.name)
        assigned.add(`${event.step} ${event.agent}`);
    }
  }
  const { state } = projection;
  const author = findPlanAuthor(state, task);
  return (state.plan?.steps ?? []).flatMap((step) => {
    const caller = step.call === undefined ? author : findCallingTask(state, step);
    return listCallees(state, step).flatMap((to) => {
      const from = assigned.has(`${step.id} ${to.name}`) ? ASSIGNER : caller;
      return from === undefined ? [] : { from, to };
    });
  });
}

/** Returns undefined for a turn, which only runs the agent of its thread. `task`: the name in the task's memo. */
function findPlanAuthor({ plannedBy = 'caller', defined }: TaskState, task?: string): MemberName | undefined {
  const isGiven = plannedBy === 'caller' || plannedBy === 'leader';
  if (!isGiven) return { kind: defined ? 'task' : 'agent', name: plannedBy };
  if (defined) return undefined;
  return task === undefined || task === plannedBy ? CLIENT : { kind: 'task', name: task };
}

/** Returns undefined for the call of an agent, because the configuration declares those. */
function findCallingTask(state: TaskState, { id }: Step): MemberName | undefined {
  const [caller] = callersOf(state, id);
  if (caller?.run === undefined || caller.agent === undefined) return undefined;
  return { kind: 'task', name: caller.agent };
}

function listCallees(state: TaskState, step: Step): MemberName[] {
  if (step.run === undefined && step.map === undefined) {
    return agentsThatRan(state, step)
      .filter((name) => name !== PERSON && !isToolAgentName(name))
      .map((name) => ({ kind: 'agent', name }));
  }
  const name = step.map?.task ?? step.agent;
  const isCalled = step.call !== undefined && stepState(state, step.id).kind !== 'waiting';
  return isCalled && name !== undefined ? [{ kind: 'task', name }] : [];
}
