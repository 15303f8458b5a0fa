/**
 * Chooses the agent whose replica saves each of a task's operations. Replicas save in any order, and a later save
 * replaces an earlier one. So operations that depend on each other go to the last agent that has made one of them.
 */
import { isLastWrite } from '../../core/crdt/last-writes';
import { type Operation, keepsConcurrent, withAuthor } from '../../core/crdt/replica';
import { addressOf } from '../../core/crdt/reversal';
import { type StepOperations, resolveSteps } from '../../core/crdt/step-operations';

type AgentStep = StepOperations & { readonly agent: string };

interface Grouped {
  readonly agent: string;
  readonly operation: Operation;
  readonly group: string | undefined;
}

export interface AssignedOperation extends Omit<Grouped, 'group'> {
  readonly target: string;
}

/**
 * Returns the operations of `ordered` whose effect remains. `whole`: the same steps before they were ordered by cause.
 * `keepsOrder`: true if one replica saves all changes to a collection.
 */
export function assignOperations(
  ordered: readonly AgentStep[],
  whole: readonly AgentStep[],
  keepsOrder: boolean,
): AssignedOperation[] {
  const remaining = group(ordered, keepsOrder);
  // A worker of an earlier release may save a part of the task. It orders whole steps, and both must choose the same targets.
  const withoutCauses = whole.map(({ agent, at, saw, operations }) => ({ agent, at, saw, operations }));
  const lastAgents = new Map<string | undefined, string>();
  for (const one of [...remaining, ...group(withoutCauses, keepsOrder)])
    if (one.group !== undefined) lastAgents.set(one.group, one.agent);
  return remaining.map((one) => ({
    agent: one.agent,
    target: lastAgents.get(one.group) ?? one.agent,
    operation: one.operation,
  }));
}

function group(steps: readonly AgentStep[], keepsOrder: boolean): Grouped[] {
  return resolveSteps(steps).flatMap(({ agent, isSaved, operations }) =>
    operations.map((operation) => ({
      agent,
      // The step of a saved value that is written again does not name its own agent.
      operation: isSaved ? operation : withAuthor(operation, agent),
      group: groupOf(operation, keepsOrder),
    })),
  );
}

function groupOf(operation: Operation, keepsOrder: boolean): string | undefined {
  if ('by' in operation) return undefined;
  if (keepsOrder) return JSON.stringify([operation.type, operation.name]);
  return keepsConcurrent(operation) || isLastWrite(operation) ? addressOf(operation) : undefined;
}
