/** The question with which a step waits for tools that run in the browser. Steps may be waiting, so its form must not change. */
import { valueAt } from '../values/json';
import { readPurpose, withPurpose } from '../task/question-purpose';
import type { AskedQuestion } from '../task/questions';

export interface BrowserCall {
  readonly toolCallId: string;
  readonly tool: string;
  /** The parsed input. */
  readonly input: unknown;
}

export interface AskedCall extends BrowserCall {
  /** JSON schema of the output, for a person who answers. */
  readonly outputSchema?: unknown;
  /** Names the record of the result. Unlike `toolCallId`, it is unique. */
  readonly key: string;
}

interface Question extends Pick<AskedQuestion, 'name' | 'question' | 'purpose'> {
  readonly about?: unknown;
}

/** The answer that closes the question when all results are in the store. */
export const RESULTS_STORED = '(sent by the chat)';

const OPENING = 'The model waits for the browser to run ';
const REPORTED = 'The browser reported an error: ';

/** `position`: that of the first call among all tool calls of the conversation. */
export function makeBrowserQuestion(position: number, calls: readonly AskedCall[]): Question {
  const request =
    calls.length === 1
      ? `the tool ${calls[0]?.tool}. What is its output? Answer with JSON.`
      : `${calls.length} tool calls. What are their outputs? Answer with a JSON array, in the order of the calls.`;
  return withPurpose('browserCalls', {
    name: `browser-${position}`,
    question: OPENING + request,
    about: { calls },
  });
}

/** Returns no calls for any other question. */
export function listAskedCalls(question: Question): AskedCall[] {
  const calls = valueAt(question.about, ['calls']);
  return readPurpose(question) === 'browserCalls' && Array.isArray(calls) ? (calls as AskedCall[]) : [];
}

/** Returns the calls as the page gets them, and none for any other question. */
export function listBrowserCalls(question: Question): BrowserCall[] {
  return listAskedCalls(question).map(toBrowserCall);
}

export function toBrowserCall({ toolCallId, tool, input }: AskedCall): BrowserCall {
  return { toolCallId, tool, input };
}

export function markBrowserError(errorText: string): string {
  return REPORTED + errorText;
}

/** Returns the browser's own text in the recorded error of a call. Undefined for any other error. */
export function readBrowserError(error: string): string | undefined {
  return error.startsWith(REPORTED) ? error.slice(REPORTED.length) : undefined;
}
