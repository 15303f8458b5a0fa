/**
 * Handles a *dropped call*: an answer that is only commentary, or whose whole text is a call of one of the agent's tools.
 *
 * 1. Cadre never runs such a text. It sends the answer back, and the model keeps its tools.
 * 2. If it does not go back, it is used and marked, because the work may be complete. The final check decides that.
 * 3. The decisions follow from the answer and from the state that is stored with its call, so all attempts make the same.
 */
import type { ModelCalls } from '../call/call-model';
import { withdrawAnswer } from '../streams/live-answers';
import { isWriteTool, ownCalls, readUnfinished } from '../tools/provider-tools';
import { findDroppedCall, haveCompleted, listHandedTools, listTools } from './find-dropped-call';
import { CALLS_TO_FINISH, findCutOff } from './last-call';
import { REPAIRS_MAXIMUM, canRepair, repairText } from './read-answer';
import type { LoopEnd } from './loop-end';
import type { Conversing } from './transcript';

export const DROPPED_CALL = 'it was only commentary, or a tool call as text, which does not run';
export const MAKE_CALL = 'Make a real tool call, or give your final answer.';
export const CALLS_NOT_RUN = 'Its unfinished tool calls did not run';
export const REPEAT_CALLS = 'Make these calls again, with less text.';
export const COMPLETED_WRITES = 'Earlier calls of these tools have completed, so do not repeat them:';

/** Prepares the state for an answer that the model has yet to give. */
export function watchDroppedCalls(conversation: Conversing<unknown>): void {
  const { state } = conversation.transcript;
  state.hasDroppedCall = undefined;
  if (listTools(conversation).length > 0) state.droppedCalls ??= 0;
}

/** Returns true if a usable answer has gone back as a dropped call. Otherwise it sets `hasDroppedCall` for such an answer. */
export function sendBackDroppedCall(
  conversation: Conversing<unknown>,
  models: ModelCalls,
  end: LoopEnd,
  text: string,
): boolean {
  const { context, transcript } = conversation;
  const { state } = transcript;
  const called = findDroppedCall(conversation, end.answer.content, text);
  if (called === undefined) return false;
  if (haveCompleted(conversation, called) || !canAskAgain(conversation, end)) {
    state.hasDroppedCall = true;
    return false;
  }
  state.droppedCalls = (state.droppedCalls ?? 0) + 1;
  state.droppedText = text;
  state.before = undefined;
  withdrawAnswer(context, models.shownId);
  const rationale = `An answer of the model was sent back: ${DROPPED_CALL}`;
  context.decide({ type: 'answerSentBack', rationale });
  transcript.addText(formatRepair(DROPPED_CALL, MAKE_CALL) + describeCompletedWrites(conversation), false);
  state.withdrawnAt = transcript.messages.length;
  return true;
}

/**
 * Returns the text of a dropped call that went back, if the model has since given no answer and is not asked again.
 * `mayEnd`: true if the conversation would accept the model's silence.
 */
export function takeDroppedText(
  { transcript }: Conversing<unknown>,
  { answer }: LoopEnd,
  { text, mayEnd }: { readonly text: string; readonly mayEnd: boolean },
): string | undefined {
  const { state, messages } = transcript;
  const isEmpty = text.trim() === '' && ownCalls(answer).length === 0;
  if (state.droppedText === undefined || !isEmpty) return undefined;
  // After further calls, the text is outdated. It then only prevents a failure.
  const hasCalledSince = messages.slice(state.withdrawnAt).some((message) => message?.role === 'tool');
  const isLastChance = mayEnd ? !hasCalledSince : !canRepair(state);
  if (!isLastChance) return undefined;
  state.hasDroppedCall = true;
  return state.droppedText;
}

/** Returns the repair of an unusable answer. It asks for the calls that the answer has lost, if the model can still make them. */
export function describeRepair(
  conversation: Conversing<unknown>,
  end: LoopEnd,
  { problem, text }: { readonly problem: string; readonly text: string },
): string {
  // An imported call is found by its request, so the repair keeps its earlier text.
  if (conversation.transcript.step?.isImported) return repairText(problem);
  const { answer } = end;
  const hasOpenCalls = ownCalls(answer).length > 0 || readUnfinished(answer) !== undefined;
  const hasCutCalls = answer.finishReason === 'length' && hasOpenCalls;
  const hasTools = hasToolsLeft(conversation, end);
  if (hasCutCalls && !hasTools) return repairText(`${problem}. ${CALLS_NOT_RUN}`);
  if (!hasTools) return repairText(problem);
  const writes = describeCompletedWrites(conversation);
  if (hasCutCalls) return formatRepair(problem, `${CALLS_NOT_RUN}. ${REPEAT_CALLS}`) + writes;
  const called = findDroppedCall(conversation, end.answer.content, text);
  if (called === undefined || haveCompleted(conversation, called)) return repairText(problem);
  return formatRepair(problem, MAKE_CALL) + writes;
}

function canAskAgain(conversation: Conversing<unknown>, end: LoopEnd): boolean {
  const { transcript, requiredCalls } = conversation;
  const { droppedCalls } = transcript.state;
  // This answer was requested without the rule, so an earlier attempt may have used it already.
  if (droppedCalls === undefined || transcript.step?.isImported) return false;
  if (droppedCalls >= REPAIRS_MAXIMUM) return false;
  // The option `calls` sends the answer back, with the names of the missing calls.
  if ((requiredCalls?.missing ?? 0) > 0) return false;
  const isAcceptedByOutput = end.output !== undefined && end.output.name !== 'text';
  if (isAcceptedByOutput) return false;
  // A chat ends with a cut-off text.
  if (end.answer.finishReason === 'length') return false;
  return hasToolsLeft(conversation, end);
}

/** Returns true if the model can make another round of calls, and then answer. */
function hasToolsLeft(conversation: Conversing<unknown>, { isStopped, stepsBeforeStop }: LoopEnd): boolean {
  const { state } = conversation.transcript;
  if (conversation.settings.toolChoice === 'none') return false;
  if (isStopped || state.cutOff !== undefined) return false;
  if (Math.min(state.left, stepsBeforeStop) < CALLS_TO_FINISH) return false;
  return findCutOff(state, true) === undefined;
}

function formatRepair(problem: string, remedy: string): string {
  return `Your last answer was not used: ${problem}. ${remedy}`;
}

/** Returns the addition to a repair that names the write tools and delegates with a completed call. */
function describeCompletedWrites(conversation: Conversing<unknown>): string {
  const { calls = [] } = conversation.transcript.state;
  const own = calls.filter(({ done }) => done !== undefined).flatMap(({ name }) => name ?? []);
  const completed = new Set([...listHandedTools(conversation), ...own]);
  const writes = [...completed].filter((name) => isWriteTool(conversation, name));
  return writes.length === 0 ? '' : ` ${COMPLETED_WRITES} ${writes.join(', ')}.`;
}
