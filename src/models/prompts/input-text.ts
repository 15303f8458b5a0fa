/** Renders the input of an agent for its default prompt. The authors of its parts decide which of them get marks. */
import type { AgentContext } from '../../activities/agent-context';
import { type AttemptState, readAttemptState } from '../../activities/attempt/attempt-state';
import type { UntrustedOutputs } from '../../activities/election/role';
import { listUntrustedSteps } from '../../core/task/author';
import { WORKFLOW_CODE } from '../../core/task/step-inputs';
import { isRecord } from '../../core/values/json';
import { escapeLabels } from '../../storage/transcript/as-text';
import { markWithoutGuard, untrusted } from '../../util/untrusted';
import { wording } from '../../util/wording';

type KnownAuthors = Pick<AttemptState, 'authors' | 'untrustedOutputs'>;
export type InputSources = Pick<AgentContext, 'inputFrom'> & KnownAuthors;

/** Returns the facts about the authors of `input` that the task has sent. */
export function readAuthors(input: unknown, context: AgentContext): KnownAuthors {
  const { authors, untrustedOutputs, input: ofStep } = readAttemptState(context);
  // A user's function around the agent has made another input, so it is no longer a model's request.
  const isChanged = ofStep !== undefined && ofStep.parsed !== input;
  return isChanged ? {} : { authors, untrustedOutputs };
}

/** Returns the paragraphs of an input. */
export function formatInput(
  input: unknown,
  { inputFrom, authors, untrustedOutputs }: InputSources,
): string[] {
  if (input === undefined || input === null) return [];
  // The marks would tell the model to ignore its request. The request may quote a stranger who imitates a speaker.
  if (authors?.isRequest) return [labelInput(escapeLabels(toText(input)))];
  const needs = listNeeds(input);
  if (needs !== undefined) {
    return Object.entries(needs).map(([step, output]) => {
      const isPlain = authors?.trustedSteps?.includes(step);
      const text = isPlain ? toText(output) : untrusted(`step ${step}`, toText(output));
      return wording(`Output of step ${step}:\n${text}`, { step, output: text });
    });
  }
  const steps = listUntrustedSteps(inputFrom, authors);
  if (steps.length > 0) return [labelInput(untrusted(describeOrigin(steps), toText(input)))];
  return [labelInput(untrustedOutputs ? markOutputs(input, untrustedOutputs) : toText(input))];
}

function labelInput(input: string): string {
  return wording(`Input:\n${input}`, { input });
}

/** Returns the input of a leader agent as JSON, with marks around each untrusted output. */
function markOutputs(input: unknown, { field, origins }: UntrustedOutputs): string {
  if (field === undefined || origins.size === 0) return toText(input);
  const outputs = isRecord(input) ? input[field] : undefined;
  // The agent's schema has transformed the input, so the outputs may be anywhere.
  if (!isRecord(input) || !hasKeys(outputs, [...origins.keys()]))
    return markWithoutGuard(field, toText(input));
  const marked = joinJson(outputs, (key, json) => {
    const origin = origins.get(key);
    return origin === undefined ? json : markWithoutGuard(origin, json);
  });
  return joinJson(input, (key, json) => (key === field ? marked : json));
}

function hasKeys(value: unknown, keys: readonly string[]): value is object {
  return typeof value === 'object' && value !== null && keys.every((key) => Object.hasOwn(value, key));
}

/** Like `JSON.stringify`, but `change` may replace the JSON of each member. */
function joinJson(container: object, change: (key: string, json: string) => string): string {
  const members = Object.entries(container)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => [key, change(key, JSON.stringify(value))] as const);
  if (Array.isArray(container)) return `[${members.map(([, json]) => json).join(',')}]`;
  return `{${members.map(([key, json]) => `${JSON.stringify(key)}:${json}`).join(',')}}`;
}

function describeOrigin(inputFrom: readonly string[]): string {
  const steps = inputFrom.filter((step) => step !== WORKFLOW_CODE);
  if (steps.length === 0) return WORKFLOW_CODE;
  return `${steps.length === 1 ? 'step' : 'steps'} ${steps.join(', ')}`;
}

/**
 * Returns the outputs of earlier steps in a default input. A step gets the default input
 * `{ goal, instruction, needs }` if the plan sets none.
 */
function listNeeds(input: unknown): Record<string, unknown> | undefined {
  if (!isRecord(input) || Object.keys(input).join() !== 'goal,instruction,needs') return undefined;
  return isRecord(input['needs']) ? input['needs'] : undefined;
}

function toText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
