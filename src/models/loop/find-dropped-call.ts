/** Recognises a dropped call. `dropped-call.ts` defines the term, and sends such an answer back. */
import { countAs, hasFailedWithEffect } from '../../core/delegation/call-outcome';
import { mayHaveChanged } from '../gate/writes';
import type { LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import type { HoldTest } from '../streams/live-answers';
import { hasFinalText, readAnswerText } from '../output/answer-text';
import { listCallsInText } from '../output/call-text';
import type { Answer } from './conversation-options';
import { CALLS_TO_FINISH } from './last-call';
import { REPAIRS_MAXIMUM } from './read-answer';
import type { Conversing } from './transcript';

/** Returns the tools that the text calls, which are none for commentary. Returns undefined for any other answer. */
export function findDroppedCall(
  conversation: Conversing<unknown>,
  content: Answer['content'] | LanguageModelV3GenerateResult['content'],
  text: string,
): readonly string[] | undefined {
  const tools = listTools(conversation);
  if (tools.length === 0 || text.trim() === '') return undefined;
  if (content.some((part) => part.type === 'tool-call' && part.providerExecuted !== true)) return undefined;
  const called = listCallsInText(text);
  if (called.length > 0 && called.every((name) => tools.includes(name))) return called;
  const isCommentary = readAnswerText(content).trim() !== '' && !hasFinalText(content);
  return isCommentary ? [] : undefined;
}

export function listTools({ settings, delegation }: Conversing<unknown>): string[] {
  const delegates = Object.keys(delegation?.tools ?? {});
  const own = settings.activeTools ?? Object.keys(settings.tools ?? {});
  return [...own, ...delegates];
}

/** Returns the agent's own tools that have completed a write before a handoff gave it the conversation. */
export function listHandedTools(conversation: Conversing<unknown>): string[] {
  const handed = conversation.tools.history?.listHanded() ?? [];
  const names = handed.filter(mayHaveChanged).map(({ name }) => name);
  return listTools(conversation).filter((tool) => names.includes(tool));
}

/** Returns true if each called tool has had its effect, or may have had it. The text may then only repeat that call. */
export function haveCompleted(conversation: Conversing<unknown>, called: readonly string[]): boolean {
  const { transcript, tools, requiredCalls } = conversation;
  const { calls = [] } = transcript.state;
  const hasCompleted = (tool: string): boolean => {
    // These counts also have the calls of a replaced agent.
    if ((requiredCalls?.completed[tool] ?? 0) > 0) return true;
    if (listHandedTools(conversation).includes(tool)) return true;
    const logged = tools.log.calls.filter(({ name, hasOnlyRead }) => name === tool && !hasOnlyRead);
    if (logged.some(({ outcome }) => hasFailedWithEffect(outcome))) return true;
    // The counts include the reads of a tool with an `effect` function.
    const { decideCall, effect } = tools.findRights(tool);
    if (decideCall && effect === 'write') return logged.some(({ outcome }) => countAs(outcome) === 'done');
    return calls.some(({ name, done }) => name === tool && done !== undefined);
  };
  return called.length > 0 && called.every(hasCompleted);
}

/**
 * Returns the test of whether a chat must hold its next answer, because it may go back. Undefined if no answer can. A held
 * answer that is used appears when its step completes.
 */
export function makeHoldTest(conversation: Conversing<unknown>): HoldTest | undefined {
  const { turn, transcript, settings } = conversation;
  const { droppedCalls, left, toolsEnded } = transcript.state;
  if (turn === undefined || !transcript.isKept) return undefined;
  if (droppedCalls === undefined || droppedCalls >= REPAIRS_MAXIMUM) return undefined;
  if (toolsEnded || left <= CALLS_TO_FINISH) return undefined;
  if (settings.output !== undefined && settings.output.name !== 'text') return undefined;
  return ({ content }) => {
    const called = findDroppedCall(conversation, content, readAnswerText(content));
    return called !== undefined && !haveCompleted(conversation, called);
  };
}
