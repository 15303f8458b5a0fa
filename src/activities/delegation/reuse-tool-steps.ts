/**
 * Matches new calls of tools with the completed ones from before a fork or a retry. Their keys differ, because the
 * input of a tool's step contains the provider's id of the call.
 */
import type { CallRecord } from '../../core/delegation/types';
import { canonicalJson, valueAt } from '../../core/values/json';
import type { Step } from '../../core/task/plan';
import { load } from '../../storage/stored-values';
import { isToolAgent } from '../definition/model-agent-mark';
import type { CallDependencies } from './prepare-calls';

/** Returns `added`, in which each repeated call has the id and the input of a completed step. */
export async function reuseToolSteps(
  added: readonly Step[],
  recorded: readonly CallRecord[],
  { agents, artifacts }: CallDependencies,
): Promise<Step[]> {
  const completed = recorded.filter(
    ({ reusable, agent }) => reusable && isToolAgent(agents.get(agent) ?? {}),
  );
  const unmatched = await Promise.all(
    completed
      .filter(({ id, agent }) => added.some((step) => step.agent === agent) && !hasId(added, id))
      .map(async ({ id, agent, input }) => ({ id, agent, input: input && (await load(artifacts, input)) })),
  );
  return added.map((step) => {
    if (hasId(completed, step.id)) return step;
    const index = unmatched.findIndex(
      ({ agent, input }) => agent === step.agent && isSameCall(input, step.input),
    );
    const [earlier] = index < 0 ? [] : unmatched.splice(index, 1);
    return earlier === undefined ? step : { ...step, id: earlier.id, input: earlier.input };
  });
}

function hasId(calls: readonly { readonly id: string }[], id: string): boolean {
  return calls.some((call) => call.id === id);
}

/** Compares the arguments as the model sent them, because a schema may generate defaults or lose data as JSON. */
function isSameCall(one: unknown, other: unknown): boolean {
  const formatArguments = (given: unknown): string =>
    canonicalJson(valueAt(given, ['sent']) ?? valueAt(given, ['input']) ?? null);
  return formatArguments(one) === formatArguments(other);
}
