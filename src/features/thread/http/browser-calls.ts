/**
 * The calls that the page of a chat runs.
 *
 * 1. Each result is stored first, and the first one counts. A call with a result is not open any more.
 * 2. Whoever finds that all calls of a question have results answers it. So a reload completes an interrupted request.
 * 3. A write or an approved call has one run, which one page claims. Each further run needs a new approval.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { TaskHandle } from '../../../assembly/task-handle';
import { questionOf } from '../../../client/task/step-question';
import { canonicalJson } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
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
import { DELETED } from '../../../storage/records/write-unless-deleted';
import { writeBrowserResults } from './write-browser-results';
import { type Asked, DISMISSED, listAsked, unlessNotAsked } from './approvals';

type Turn = TaskHandle<unknown>;
type Part = Readonly<Record<string, unknown>>;

interface OpenQuestion extends Asked {
  readonly calls: readonly AskedCall[];
  readonly root: string;
  readonly results: BrowserResults;
}

/** A page that wants to run a write or an approved call. */
export interface Claimant {
  /** Absent if its transport sends none. */
  readonly id: string | undefined;
  /** True if the page may repeat its claim of a further run, but may neither approve nor refuse one. */
  readonly isRead?: boolean;
  /** True if the page has asked for the first run, with its approval or its message, and has not got the call. */
  readonly expectsCall: boolean;
  /** The user's responses on which the page has not acted yet, by the id of the approval. */
  readonly responses: ReadonlyMap<unknown, boolean>;
}

export type RunClaim =
  { readonly kind: 'granted' | 'closed' } | { readonly kind: 'taken'; readonly approvalId: string };

/** Time in ms for which other pages leave the first run to the page that expects it. */
const HEAD_START = 1000;
const OUTCOME_UNKNOWN =
  'A page received this call and has not reported a result, so the tool may have run. The user chose not to run it again.';

/** Continues the turn if all calls of a question have results. Returns the calls that have none. */
export async function settleBrowserCalls(turn: Turn, asked: Asked): Promise<BrowserCall[]> {
  const [question] = await listQuestions(turn, asked);
  return question === undefined ? [] : (await closeIfComplete(turn, question, undefined)).map(toBrowserCall);
}

/** Returns true if the question is about a write. A write is alone in its question. */
export async function isBrowserWrite(turn: Turn, asked: Asked): Promise<boolean> {
  const [question] = await listQuestions(turn, asked);
  const key = question?.calls[0]?.key;
  return question !== undefined && key !== undefined && question.results.isWrite(key);
}

/** Claims a run of a call that is alone in its question. Ends the call if the user has refused another run. */
export async function claimCall(turn: Turn, asked: Asked, page: Claimant): Promise<RunClaim> {
  const [question] = await listQuestions(turn, asked);
  const key = question?.calls[0]?.key;
  if (question === undefined || key === undefined) return { kind: 'closed' };
  const { results } = question;
  const nameApproval = (run: number): string => nameRepeatApproval(run, key);
  const count = await results.countRuns(key);
  const hasResponse = (run: number): boolean =>
    page.isRead
      ? run < count && page.responses.get(nameApproval(run)) === true
      : page.responses.has(nameApproval(run));
  let run = count;
  while (run > 0 && !hasResponse(run)) run -= 1;
  const isApproved = run === 0 ? page.expectsCall : page.responses.get(nameApproval(run)) === true;
  if (count === 0 && !isApproved) await delay(HEAD_START);
  // A page that still shows its response has not got the call, so it may repeat its claim after a lost response.
  const holder = (isApproved ? page.id : undefined) ?? randomUUID();
  const isGranted = await writeBrowserResults(turn, question.root, async (writer) => {
    if (run === 0 || isApproved) return writer.claimRun(key, run, holder);
    await writer.write(key, { error: OUTCOME_UNKNOWN });
    return false;
  });
  if (isGranted === DELETED || (await closeIfComplete(turn, question, undefined)).length === 0)
    return { kind: 'closed' };
  return isGranted
    ? { kind: 'granted' }
    : { kind: 'taken', approvalId: nameApproval(await results.countRuns(key)) };
}

function nameRepeatApproval(run: number, key: string): string {
  return `again-${run}:${key}`;
}

/** Returns true if an open call still lacks a result that `parts` have, or the response to the approval of a further run. */
export async function hasUnstoredAnswer(
  turn: Turn,
  parts: readonly Part[],
  approvalId: string | undefined,
): Promise<boolean> {
  for (const { calls, results } of await listQuestions(turn))
    for (const call of calls) {
      if ((await results.read(call.key)) !== undefined) continue;
      if (parts.some((part) => hasResult(part) && isPartOf(part, call, false))) return true;
      if (approvalId === nameRepeatApproval(await results.countRuns(call.key), call.key)) return true;
    }
  return false;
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
  const [first] = questions;
  if (first === undefined) return;
  const waiting = new Set(questions.flatMap(({ calls }) => calls));
  const outcome = await writeBrowserResults(turn, first.root, (results) =>
    storeResults(results, waiting, unused),
  );
  if (outcome !== DELETED) for (const question of questions) await closeIfComplete(turn, question, by);
}

/** Matches calls with parts, and removes each match from both sets. */
async function storeResults(
  results: BrowserResults,
  waiting: Set<AskedCall>,
  unused: Set<Part>,
): Promise<void> {
  // Providers may reuse ids. So equal inputs match first, and a repeated part never answers a call with another input.
  for (const isExact of [true, false]) {
    for (const call of waiting) {
      const part = [...unused].findLast((given) => isPartOf(given, call, isExact));
      if (part === undefined) continue;
      const isClaimed = await results.claim([call.toolCallId, call.tool, part['input']], call.input);
      if (!isClaimed && !isExact) continue;
      await results.write(call.key, toResult(part));
      unused.delete(part);
      waiting.delete(call);
    }
  }
}

/** Refuses the open calls of a question, because the user has typed a message. Does nothing for other questions. */
export async function dismissBrowserCalls(turn: Turn, asked: Asked, by: string | undefined): Promise<void> {
  const [question] = await listQuestions(turn, asked);
  if (question === undefined) return;
  const outcome = await writeBrowserResults(turn, question.root, async (results) => {
    for (const { key, tool } of question.calls) {
      const refusal = `A person refused this call of the tool ${tool}: ${DISMISSED}`;
      const mayHaveRun = (await question.results.countRuns(key)) > 0;
      await results.write(key, mayHaveRun ? { error: `${OUTCOME_UNKNOWN} ${DISMISSED}` } : { refusal });
    }
  });
  if (outcome !== DELETED) await closeIfComplete(turn, question, by);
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
