/**
 * Decides the trust of every input and result of a step. The author of a text decides it, whatever path the text took.
 *
 * 1. A person is trusted, and so is an agent with `trusted: true`. So is the output of a model agent whose step has
 *    read no untrusted text, which `models/tools/output-trust.ts` decides.
 * 2. A handoff, a vote, a plan and a called task write nothing themselves, so they add no distrust.
 * 3. A model's request to a delegate gets no marks. If the model has read untrusted text, the delegate's writes are
 *    restricted too.
 *
 * Only a worker knows what a running caller has read. It reports that in `CallOrigin.untrusted`. `models/tools/trust.ts`
 * applies the decisions to a model's tools.
 */
import { callError, uncaughtCall } from '../delegation/call-errors';
import { callsOf, isHandoff, isStopped } from '../delegation/call-tree';
import { type TaskState, actorOf, planStep, policyOf, stepState } from '../event-log/state';
import { PERSON } from '../naming/names';
import { valueAt } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import { isPersonsRefusal } from './approval';
import { type InputAuthors, type UntrustedAuthor, listUntrustedSteps } from './author';
import { type Step, withFallbacks } from './plan';
import { inputSteps, stepInputs } from './step-inputs';
import type { Vote } from './vote';

/** An author that no setting makes trusted, such as the sender of a message. */
const UNNAMED: UntrustedAuthor = {};

/** Returns the first untrusted author of a step's output or failure. Undefined if the result is trusted. */
export function findUntrustedAuthor(
  state: TaskState,
  step: Step,
  hasFailed: boolean,
): UntrustedAuthor | undefined {
  // The failure of a stopped call is a fixed text.
  if (hasFailed && isStopped(state, step.id)) return undefined;
  if (step.wait) return hasFailed || step.wait.message === undefined ? undefined : UNNAMED;
  if (step.map) return UNNAMED;
  // A function gets text only from its caller and from its calls.
  if (step.run) return findAmongCalls(state, step);
  if (hasFailed && isOnlyRefusal(state, step)) return undefined;
  if (step.vote) return hasFailed ? (findAmongVoters(state, step.vote) ?? UNNAMED) : findInVote(state, step);
  const now = stepState(state, step.id);
  const isClean = !hasFailed && now.kind === 'completed' && now.isOutputTrusted === true;
  const own = isClean ? undefined : findAmongAgents(state, [actorOf(state, step)]);
  // The failure of a caller may quote any of its delegates.
  if (hasFailed) return own ?? findAmongCalls(state, step);
  const handoff = findAnsweringHandoff(state, step);
  if (handoff === undefined) return own;
  // A user's function around the agent may have changed the answer.
  if (own !== undefined && !handoff.call?.isAnswer) return own;
  return findUntrustedAuthor(state, handoff, false);
}

export function isTrusted(state: TaskState, step: Step, hasFailed: boolean): boolean {
  return findUntrustedAuthor(state, step, hasFailed) === undefined;
}

export function isTrustedAgent(state: TaskState, agent: string): boolean {
  return agent === PERSON || policyOf(state, agent)?.trusted === true;
}

/** Returns those of the steps that have completed with a trusted output. */
export function listTrustedSteps(state: TaskState, ids: readonly string[]): string[] {
  return ids.filter((id) => {
    const step = planStep(state, id);
    return step !== undefined && stepState(state, id).kind === 'completed' && isTrusted(state, step, false);
  });
}

/** Returns the authors of the input of `step`, or undefined if `inputSteps` says all about them. */
export function findInputAuthors(state: TaskState, step: Step): InputAuthors | undefined {
  const inputs = stepInputs(state, step);
  // The origin of a job's or a row's input is a step of another task, whose id a step of this plan may share.
  const outside = (state.mapped ?? state).untrusted;
  const needs = Object.keys(inputs.outputs).filter((id) => id !== outside);
  const trustedSteps = listTrustedSteps(state, needs);
  const [first] = listUntrustedSteps(inputSteps(inputs), { trustedSteps });
  const authors: InputAuthors = {
    ...step.call?.provenance,
    ...(first !== undefined && isRequest(state, step) && { isRequest: true }),
    ...(trustedSteps.length > 0 && { trustedSteps }),
    ...omitUndefined({
      untrustedBy: first === undefined ? undefined : findOtherAuthor(state, first, outside),
    }),
  };
  return Object.keys(authors).length === 0 ? undefined : authors;
}

/** Like {@link findInputAuthors}, for another agent that undoes `step` with `input`. */
export function findUndoAuthors(state: TaskState, step: Step, input: unknown): InputAuthors | undefined {
  const { trustedSteps: needs = [] } = findInputAuthors(state, step) ?? {};
  // The default input also has the failure that has caused the undo.
  const own = input === undefined ? [] : listTrustedSteps(state, [step.id]);
  const trustedSteps = [...needs, ...own].filter((id) => id !== stepInputs(state, step).untrusted);
  return trustedSteps.length === 0 ? undefined : { trustedSteps };
}

function isRequest(state: TaskState, { call }: Step): boolean {
  if (call !== undefined) return call.place !== undefined;
  // Only a job has `untrusted` in its state. If the job is a task, the task's code writes the inputs of its steps.
  return state.untrusted !== undefined && state.plannedBy === 'caller';
}

/** Returns the author of the untrusted text that the step `id` has passed on, unless that is the step's own agent. */
function findOtherAuthor(
  state: TaskState,
  id: string,
  outside: string | undefined,
): UntrustedAuthor | undefined {
  const step = id === outside ? undefined : planStep(state, id);
  if (step === undefined) return UNNAMED;
  const agent = actorOf(state, step);
  const { kind } = stepState(state, id);
  // A caller passes on what it has read, whether its own output is trusted or not.
  const isCaller = kind !== 'completed' && kind !== 'failed';
  if (isCaller) return step.run || isTrustedAgent(state, agent) ? UNNAMED : undefined;
  const author = findUntrustedAuthor(state, step, kind === 'failed') ?? UNNAMED;
  // A reader would take "the agent of that step" for the one in the plan, and not for its replacement.
  return author.agent !== undefined && author.agent === step.agent ? undefined : author;
}

function findAmongAgents(state: TaskState, agents: readonly string[]): UntrustedAuthor | undefined {
  const agent = agents.find((one) => !isTrustedAgent(state, one));
  return agent === undefined ? undefined : { agent };
}

function findAmongCalls(state: TaskState, { id }: Step): UntrustedAuthor | undefined {
  for (const call of callsOf(state, id)) {
    const author = findUntrustedAuthor(state, call, stepState(state, call.id).kind === 'failed');
    if (author !== undefined) return author;
  }
  return undefined;
}

function findAmongVoters(state: TaskState, { agents }: Vote): UntrustedAuthor | undefined {
  return findAmongAgents(
    state,
    agents.flatMap((agent) => withFallbacks(agent, state.policies)),
  );
}

function findInVote(state: TaskState, { id, vote }: Step): UntrustedAuthor | undefined {
  const voter = vote && findAmongVoters(state, vote);
  if (voter !== undefined) return voter;
  const now = stepState(state, id);
  if (now.kind !== 'completed') return UNNAMED;
  const isByQuorum = valueAt(now.output, ['value', 'by']) === 'quorum';
  return isByQuorum || now.isDecisionTrusted ? undefined : UNNAMED;
}

/** Returns the handoff whose output has become that of `step`. */
function findAnsweringHandoff(state: TaskState, { id }: Step): Step | undefined {
  const handoff = callsOf(state, id).findLast((one) => isHandoff(one) && !one.call?.spare);
  return handoff !== undefined && stepState(state, handoff.id).kind === 'completed' ? handoff : undefined;
}

/** Returns true if a step's failure has only the words of a person who has refused it, or a call below it. */
function isOnlyRefusal(state: TaskState, step: Step): boolean {
  const now = stepState(state, step.id);
  if (now.kind !== 'failed') return false;
  const cause = uncaughtCall(state, step, now.failure);
  if (cause === undefined) return step.approval !== undefined && isPersonsRefusal(now.failure);
  const ended = stepState(state, cause.id);
  if (ended.kind !== 'failed') return false;
  const passedOn = callError({ id: cause.id, agent: actorOf(state, cause) }, ended.failure);
  return now.failure.message === passedOn.message && isOnlyRefusal(state, cause);
}
