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

/**
 * Counts and logs that an answer goes back, and returns the text for the model. Throws WorkIncomplete if the model gets
 * no further chance. `ended`: the reason if the loop must not continue.
 */
export function requestMoreWork(
  { context, transcript, requiredCalls }: Conversing<unknown>,
  models: ModelCalls,
  work: UnfinishedWork,
  ended?: string,
): string {
  const { state } = transcript;
  const missing = requiredCalls?.missing ?? 0;
  const completed = (state.calls ?? []).reduce((sum, { done = 0 }) => sum + done, 0);
  const last = state.sentBack ?? { times: 0, missing, completed };
  const hasProgressed = work.kind === 'calls' ? missing < last.missing : completed > last.completed;
  let times = hasProgressed ? 0 : last.times;
  const obstacle = work.hasOwnLimit ? undefined : (ended ?? findObstacle(state, work, times));
  if (obstacle !== undefined || work.failure !== undefined) {
    if (models.hasSent || state.retries >= context.resolutions) {
      if (work.failure !== undefined) throw work.failure;
      const message = `The model did not finish its work, and ${obstacle}: ${work.problem}`;
      throw (
        requiredCalls?.makeFailure('WorkIncomplete', message) ?? new CadreError('WorkIncomplete', message)
      );
    }
    // The step has failed with this answer before. A person retried it and wants a new one.
    Object.assign(state, { retries: state.retries + 1, left: state.maxSteps });
    times = 0;
  }
  state.sentBack = { times: times + 1, missing, completed };
  // Earlier repairs would take the tools away.
  Object.assign(state, { repairs: 0, brokenAnswers: undefined, before: undefined });
  context.decide({
    type: 'answerSentBack',
    rationale: `An answer of the model was sent back: ${work.problem}`,
  });
  return `Your last answer was not used: ${work.problem}. ${work.remedy}`;
}

function findObstacle({ left }: LoopState, { steps }: UnfinishedWork, times: number): string | undefined {
  if (times >= RETURNS_MAXIMUM) return 'made no progress after two reminders';
  return left < steps ? 'has too few steps left (`maxSteps`)' : undefined;
}
