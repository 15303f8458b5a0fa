/** Finds the calls of an answer that have run as steps. A provider may give several calls the same id. */
import { canonicalJson, valueAt } from '../../../core/values/json';
import { isAgentOfTool, isToolAgentName } from '../../../core/naming/tool-agent';
import type { Step } from '../../../core/task/plan';
import type { ToolPart } from '../../../core/thread/message';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { load } from '../../../storage/stored-values';
import { type TaskState, stepState } from '../../../core/event-log/state';

/** Returns the call of each step by the step's id. `steps` are in the order of their calls. */
export async function matchCalls(
  task: TaskState,
  steps: readonly Step[],
  calls: readonly ToolPart[],
  artifacts: ArtifactStore,
): Promise<Map<string, ToolPart>> {
  const matches = new Map<string, ToolPart>();
  const unmatched = new Set(calls);
  for (const step of steps) {
    const candidates = [...unmatched].filter(({ toolCallId }) => toolCallId === step.call?.toolCallId);
    const call = candidates.length > 1 ? await chooseCall(task, step, candidates, artifacts) : candidates[0];
    if (call === undefined) continue;
    matches.set(step.id, call);
    unmatched.delete(call);
  }
  return matches;
}

/** A step may have a shortened name, and an input that a schema has changed. So neither has to match. */
async function chooseCall(
  task: TaskState,
  step: Step,
  candidates: readonly ToolPart[],
  artifacts: ArtifactStore,
): Promise<ToolPart | undefined> {
  const { agent = '' } = step;
  const given = step.storedInput ? await load(artifacts, step.storedInput) : step.input;
  // The step of a tool with `compensate` wraps the tool's input.
  const input = canonicalJson((isToolAgentName(agent) ? valueAt(given, ['input']) : given) ?? null);
  const named = prefer(candidates, ({ tool }) => agent === tool || isAgentOfTool(agent, tool));
  const equal = prefer(named, (call) => canonicalJson(call.input ?? null) === input);
  // A refused call has an error but no step, and a failed step must not get the call of its second try.
  const hasFailed = stepState(task, step.id).kind === 'failed';
  return prefer(equal, ({ error }) => (error !== undefined) === hasFailed)[0];
}

function prefer(calls: readonly ToolPart[], fits: (call: ToolPart) => boolean): readonly ToolPart[] {
  return calls.some(fits) ? calls.filter(fits) : calls;
}
