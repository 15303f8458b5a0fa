/** Decides whether the last answer of a model can be used, and words the reason if it cannot. */
import { countOf } from '../../core/text/count-of';
import { CadreError } from '../../core/errors/failures';
import { oneLine } from '../../core/text/one-line';
import type { StopReason } from '../../core/thread/stop-reason';
import type { LoopState } from '../../storage/transcript/entries';
import { moreOutputTokens } from '../cost/output-tokens';
import { REFUSAL } from '../output/refusal';
import { isPaused, listApprovals, ownCalls, readUnfinished } from '../tools/provider-tools';
import type { Answer, Conversation } from './conversation-options';

/** Maximum number of times that an answer is sent back. */
export const REPAIRS_MAXIMUM = 2;
const REFUSAL_MAXIMUM_LENGTH = 500;
const MODEL_REFUSED = 'The model refused to answer';
const FILTER_REFUSED = "The provider's content filter blocked the answer of the model";

/** Reason why an answer cannot be used. `final`: true if it is not sent back to the model. */
export interface Problem {
  readonly problem: string;
  readonly final?: true;
}

interface Judged<Value> {
  /** The whole text, even if it came in several parts. */
  readonly text: string;
  /** True if the agent sets the token limit of an answer. */
  readonly fixed: boolean;
  /** True if the model was asked to continue a text, and has written it again. */
  readonly isRepeated: boolean;
  readonly outputTokens: number;
  /** Number of model calls that are left. */
  readonly left: number;
  /** True if the agent's `stopWhen` has ended the loop. */
  readonly isStopped: boolean;
  /** Present if a chat turn may end with this answer, although it has no complete final text. */
  readonly stopReason: StopReason | undefined;
  readonly read: Conversation<Value>['read'];
}

export async function readAnswer<Value>(
  answer: Answer,
  { text, fixed, isRepeated, outputTokens, left, isStopped, stopReason, read }: Judged<Value>,
): Promise<{ readonly value: Value } | Problem> {
  const { finishReason, rawFinishReason } = answer;
  if (rawFinishReason === REFUSAL) {
    const why = text.trim() === '' ? '' : `: ${oneLine(text, REFUSAL_MAXIMUM_LENGTH)}`;
    throw new CadreError('ModelRefused', `${MODEL_REFUSED}${why}`);
  }
  if (finishReason === 'content-filter') {
    throw new CadreError('ModelRefused', FILTER_REFUSED);
  }
  if (stopReason === 'length') return { value: text as Value };
  if (finishReason === 'length') {
    if (isRepeated) {
      const problem = `The answer was cut off at the ${outputTokens} tokens of \`maxOutputTokens\`, and the model repeated it instead of continuing. Raise this limit or remove it`;
      return { problem, final: true };
    }
    if (!fixed && moreOutputTokens(outputTokens) === outputTokens) {
      const problem = `The answer was longer than the maximum of ${outputTokens} tokens. Request a shorter answer, or less reasoning (\`reasoningEffort\`)`;
      return { problem, final: true };
    }
    if (!fixed || answer.text.trim() !== '') {
      return { problem: `it was cut off after ${outputTokens} tokens` };
    }
    const problem = `The model used all ${outputTokens} tokens of \`maxOutputTokens\` before it gave an answer. Raise this limit or remove it`;
    return { problem, final: true };
  }
  if (isPaused(answer)) {
    return {
      problem: "The provider's own tools were still running when the model's steps (`maxSteps`) were used up",
      final: true,
    };
  }
  const [request] = listApprovals(answer);
  if (request !== undefined) {
    const problem = `The provider asked for an approval of ${request.toolCall.toolName} when the model's steps (\`maxSteps\`) were used up`;
    return { problem, final: true };
  }
  if (stopReason !== undefined) return { value: (text.trim() === '' ? '' : text) as Value };
  const isAnswer = finishReason !== 'tool-calls' && ownCalls(answer).length === 0;
  if (isAnswer) return read(answer, text);
  const names = [...new Set(answer.toolCalls.map(({ toolName }) => toolName))].join(', ');
  const cause = isStopped
    ? ". The agent's `stopWhen` ended the loop. Change it so that the model can answer after these calls"
    : '';
  const problem =
    left <= 0
      ? `The model called tools until its steps (\`maxSteps\`) were used up, and gave no answer. Last it called ${names}`
      : `The model ended with tool calls instead of an answer: ${names}${cause}`;
  return { problem, final: true };
}

/** Returns true if a model has read the request, and it or a filter has refused to answer. */
export function isRefusedAnswer({ message }: { readonly message: string }): boolean {
  return message.startsWith(MODEL_REFUSED) || message.startsWith(FILTER_REFUSED);
}

export function invalidAnswerError({ problem, final }: Problem, repairs: number): CadreError {
  if (final === true) return new CadreError('ModelOutputInvalid', problem);
  const after = repairs === 0 ? '' : ` after ${countOf(repairs, 'repair')}`;
  return new CadreError(
    'ModelOutputInvalid',
    `The answer of the model could not be used${after}: ${problem}`,
    { details: { problem, repairs } },
  );
}

/** Returns true if another answer may be sent back. */
export function canRepair({ repairs, left }: Pick<LoopState, 'repairs' | 'left'>): boolean {
  return repairs < REPAIRS_MAXIMUM && left > 0;
}

export function repairText(problem: string): string {
  return `Your last answer was not used: ${problem}. Answer again, from the start, with the answer alone.`;
}

/** Returns the addition to a repair that names the writes in its answer. Some providers do not show them to the model again. */
export function describeWrites(tools: readonly string[]): string {
  return tools.length === 0
    ? ''
    : ` These tools have already run, so do not repeat their calls: ${tools.join(', ')}.`;
}

/** Returns true if the output limit has cut off a text, and no tool call. */
export function isCutText(answer: Answer): boolean {
  const hasOpenCalls = ownCalls(answer).length > 0 || readUnfinished(answer) !== undefined;
  return answer.finishReason === 'length' && answer.text.trim() !== '' && !hasOpenCalls;
}

/** Returns true if the answer is empty, was cut off or has tool calls without results. No call can build on it. */
export function isBroken(answer: Answer): boolean {
  return (
    answer.finishReason === 'length' ||
    isPaused(answer) ||
    answer.text.trim() === '' ||
    ownCalls(answer).length > 0
  );
}
