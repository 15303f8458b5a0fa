/**
 * Sends back an answer that comes before the work is done: a part has rejected it, or the
 * model has ignored `toolChoice`. Unlike the repair of an answer's form, this leaves the model its tools.
 */
import { CadreError } from '../../core/errors/failures';
import { isRecord, valueAt } from '../../core/values/json';
import type { LoopState } from '../../storage/transcript/entries';
import type { ModelCalls } from '../call/call-model';
import type { UnfinishedWork } from './agent-part';
import { CALLS_TO_FINISH } from './last-call';
import type { Conversing } from './transcript';
import { isWriteTool } from '../tools/provider-tools';

/** Maximum number of times that an answer goes back without progress. */
const RETURNS_MAXIMUM = 2;

/** Returns undefined for any other error. No `instanceof`: the agent may use another AI SDK. */
export function readMissedChoice(error: unknown): UnfinishedWork | undefined {
  if (!isRecord(error) || error['name'] !== 'AI_ToolChoiceViolationError') return undefined;
  const kind = 'toolChoice';
  if (valueAt(error, ['toolChoice', 'type']) === 'none')
    return { kind, problem: 'no tool call was allowed', remedy: 'Answer without one.', steps: 1 };
  const name = valueAt(error, ['toolChoice', 'toolName']);
  const problem = `a call of ${typeof name === 'string' ? name : 'a tool'} was required`;
  return {
    kind,
    problem,
    remedy: 'Make that call now, without repeating finished work.',
    steps: CALLS_TO_FINISH,
  };
}

/** Returns the reason to give up if each reminder would ask for a completed write again. */
export function findEndlessChoice(conversation: Conversing<unknown>): string | undefined {
  const { toolChoice, prepareStep } = conversation.settings;
  if (typeof toolChoice !== 'object' || prepareStep !== undefined) return undefined;
  const { toolName } = toolChoice;
  const isDone = conversation.transcript.state.calls?.some(({ name, done }) => name === toolName && done);
  if (!isDone || !isWriteTool(conversation, toolName)) return undefined;
  return 'cannot end, because `toolChoice` requires its write in every step';
}

/** Returns true if {@link requestMoreWork} would throw, because the model has had all its chances. */
export function hasNoChanceLeft(
  conversation: Conversing<unknown>,
  models: ModelCalls,
  work: UnfinishedWork,
  ended: string | undefined,
): boolean {
  return findObstacle(conversation, work, ended) !== undefined && !isRetried(conversation, models);
}

/**
 * Counts and logs that an answer goes back, and returns the text for the model. Throws WorkIncomplete if the model gets
 * no further chance. `ended`: the reason if the loop must not continue.
 */
export function requestMoreWork(
  conversation: Conversing<unknown>,
  models: ModelCalls,
  work: UnfinishedWork,
  ended?: string,
): string {
  const { context, transcript, requiredCalls } = conversation;
  const { state } = transcript;
  let progress = readProgress(conversation, work);
  const obstacle = findObstacle(conversation, work, ended);
  if (obstacle !== undefined || work.failure !== undefined) {
    if (!isRetried(conversation, models)) {
      if (work.failure !== undefined) throw work.failure;
      const message = `The model did not finish its work, and ${obstacle}: ${work.problem}`;
      throw (
        requiredCalls?.makeFailure('WorkIncomplete', message) ?? new CadreError('WorkIncomplete', message)
      );
    }
    Object.assign(state, { retries: state.retries + 1, left: state.maxSteps });
    progress = { ...progress, times: 0 };
  }
  state.sentBack = { ...progress, times: progress.times + 1 };
  // Earlier repairs would take the tools away.
  Object.assign(state, { repairs: 0, brokenAnswers: undefined, before: undefined });
  context.decide({
    type: 'answerSentBack',
    rationale: `An answer of the model was sent back: ${work.problem}`,
  });
  return `Your last answer was not used: ${work.problem}. ${work.remedy}`;
}

/** Returns true if the step has failed with this answer before, and a person who wants a new one has retried it. */
function isRetried({ context, transcript }: Conversing<unknown>, models: ModelCalls): boolean {
  return !models.hasSent && transcript.state.retries < context.resolutions;
}

/** `times`: how often an answer has gone back since the last progress. */
function readProgress(
  { transcript: { state }, requiredCalls }: Conversing<unknown>,
  work: UnfinishedWork,
): NonNullable<LoopState['sentBack']> {
  const missing = requiredCalls?.missing ?? 0;
  const completed = (state.calls ?? []).reduce((sum, { done = 0 }) => sum + done, 0);
  const last = state.sentBack ?? { times: 0, missing, completed };
  const hasProgressed = work.kind === 'calls' ? missing < last.missing : completed > last.completed;
  return { times: hasProgressed ? 0 : last.times, missing, completed };
}

function findObstacle(
  conversation: Conversing<unknown>,
  work: UnfinishedWork,
  ended: string | undefined,
): string | undefined {
  if (work.hasOwnLimit) return undefined;
  if (ended !== undefined) return ended;
  if (readProgress(conversation, work).times >= RETURNS_MAXIMUM)
    return 'made no progress after two reminders';
  return conversation.transcript.state.left < work.steps ? 'has too few steps left (`maxSteps`)' : undefined;
}
