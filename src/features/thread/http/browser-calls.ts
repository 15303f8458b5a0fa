/**
 * The calls that the page of a chat runs.
 *
 * 1. Each result is stored first, and the first one counts. A call with a result is not open any more.
 * 2. Whoever finds that all calls of a question have results answers it. So a reload completes an interrupted request.
 */
import type { TaskHandle } from '../../../assembly/task-handle';
import { questionOf } from '../../../client/task/step-question';
import { isCadreError } from '../../../core/failures';
import { canonicalJson } from '../../../core/json';
import { omitUndefined } from '../../../core/omit-undefined';
import { isOpen } from '../../../core/task/state';
import {
  type AskedCall,
  type BrowserCall,
  RESULTS_STORED,
  listAskedCalls,
  markBrowserError,
  toBrowserCall,
} from '../../../core/thread/browser-calls';
import { type BrowserResult, BrowserResults } from '../../../storage/browser-results';
import { ownerOfRoot } from '../../../storage/owner-folder';
import { type Asked, DISMISSED, listAsked, unlessNotAsked } from './approvals';

type Turn = TaskHandle<unknown>;
type Part = Readonly<Record<string, unknown>>;

interface OpenQuestion extends Asked {
  readonly calls: readonly AskedCall[];
  readonly root: string;
  readonly results: BrowserResults;
}

/** Returns the calls of a question that the browser must run now. Continues the turn if all have results. */
export async function readOpenBrowserCalls(turn: Turn, asked: Asked): Promise<BrowserCall[]> {
  const [question] = await listQuestions(turn, asked);
  return question === undefined ? [] : (await closeIfComplete(turn, question, undefined)).map(toBrowserCall);
}

export async function isBrowserQuestion(turn: Turn, asked: Asked): Promise<boolean> {
  return (await listQuestions(turn, asked)).length > 0;
}

/** Takes the results of open calls from the parts of the page's message, and ignores all other parts. Safe to repeat. */
export async function answerBrowserCalls(
  turn: Turn,
  parts: readonly Part[],
  by: string | undefined,
): Promise<void> {
  const unused = new Set(parts.filter(hasResult));
  if (unused.size === 0) return;
  const questions = await listQuestions(turn);
  const waiting = new Set(
    questions.flatMap(({ calls, results }) => calls.map((call) => ({ call, results }))),
  );
  // Providers may reuse ids. So equal inputs match first, and a repeated part never answers a call with another input.
  for (const isExact of [true, false]) {
    for (const one of waiting) {
      const { call, results } = one;
      const part = [...unused].findLast((given) => isPartOf(given, call, isExact));
      if (part === undefined) continue;
      const isClaimed = await results.claim([call.toolCallId, call.tool, part['input']], call.input);
      if (!isClaimed && !isExact) continue;
      await results.write(call.key, toResult(part));
      unused.delete(part);
      waiting.delete(one);
    }
  }
  for (const question of questions) await finishWriting(turn, question, by);
}

/** Refuses the open calls of a question, because the user has typed a message. Does nothing for other questions. */
export async function dismissBrowserCalls(turn: Turn, asked: Asked, by: string | undefined): Promise<void> {
  const [question] = await listQuestions(turn, asked);
  if (question === undefined) return;
  for (const { key, tool } of question.calls)
    await question.results.write(key, {
      refusal: `A person refused this call of the tool ${tool}: ${DISMISSED}`,
    });
  await finishWriting(turn, question, by);
}

async function listQuestions(turn: Turn, only?: Asked): Promise<OpenQuestion[]> {
  const task = await turn.describe();
  const { root } = task.state;
  const results = new BrowserResults(turn.store, ownerOfRoot(root));
  const found = await Promise.all(
    (only ? [only] : listAsked(task.state)).map(async ({ step, hash }) => {
      const question = await questionOf(task, step, turn.store).catch(unlessNotAsked);
      const calls = question?.kind === 'question' && question.hash === hash ? listAskedCalls(question) : [];
      return { step, hash, calls, root, results };
    }),
  );
  return found.filter(({ calls }) => calls.length > 0);
}

/** A turn that has ended meanwhile needs no results, and its deletion may have missed them. */
async function finishWriting(turn: Turn, question: OpenQuestion, by: string | undefined): Promise<void> {
  const task = await turn.describe().catch((error: unknown) => {
    if (isCadreError(error) && error.type === 'TaskNotFound') return undefined;
    throw error;
  });
  if (task?.state.root === question.root && isOpen(task.state.phase))
    await closeIfComplete(turn, question, by);
  else await question.results.removeAll();
}

/** Returns the calls without a result. Answers the question if there are none. */
async function closeIfComplete(
  turn: Turn,
  { step, hash, calls, results }: OpenQuestion,
  by: string | undefined,
): Promise<AskedCall[]> {
  const stored = await Promise.all(calls.map(({ key }) => results.read(key)));
  const open = calls.filter((_call, index) => stored[index] === undefined);
  if (open.length === 0)
    await turn.answer(step, RESULTS_STORED, { hash, ...omitUndefined({ by }) }).catch(unlessNotAsked);
  return open;
}

function hasResult({ state, providerExecuted, preliminary }: Part): boolean {
  const hasEnded = state === 'output-available' || state === 'output-error';
  return hasEnded && providerExecuted !== true && preliminary !== true;
}

function isPartOf({ type, toolName, toolCallId, input }: Part, call: BrowserCall, isExact: boolean): boolean {
  const isOfTool = type === 'dynamic-tool' ? toolName === call.tool : type === `tool-${call.tool}`;
  if (!isOfTool || toolCallId !== call.toolCallId) return false;
  return !isExact || canonicalJson(input) === canonicalJson(call.input);
}

function toResult({ state, output, errorText }: Part): BrowserResult {
  if (state === 'output-available') return { output };
  return { error: markBrowserError(typeof errorText === 'string' ? errorText : '') };
}
