/**
 * Imports a conversation that a release before format 4 has begun. Its answers are taken in their order, whatever
 * their requests were, and the next new call writes them into the transcript. Its stored prompts cannot be used,
 * because they lack files and signatures.
 */
import type { LanguageModelV3GenerateResult, LanguageModelV3ToolCall } from '@ai-sdk/provider';
import type { ModelMessage } from 'ai';
import type { Call } from '../../activities/calls/call';
import type { OpenedCalls } from '../../activities/calls/placed-call';
import { canonicalJson } from '../../core/values/json';
import type { PromptMessage } from '../../core/prompts/prompt-message';
import { parseRowId } from '../../core/task/rows';
import { readPrompts } from '../../core/prompts/sent-prompts';
import { type CallEntry, callIndex } from '../../storage/calls/call-journal';
import { promptMessage } from '../../storage/transcript/prompt-messages';
import { THREAD_INSTRUCTIONS } from '../loop/summary';
import type { EarlierTurns, TranscriptMessage } from '../../storage/transcript/entries';
import type { CallFinder, Opening } from '../loop/call-finder';
import type { TurnHooks } from '../loop/conversation-options';
import { CALLS_TO_FINISH } from '../loop/last-call';
import type { ImportedCall } from '../loop/open-step';

/** Notes the model calls before the entry at `end` as made. The transcript has imported them. */
export function skipImported({ journal, keys }: OpenedCalls, end: number): void {
  for (const { kind, call, format } of journal.begun.slice(0, Math.max(0, end)))
    if (kind === 'model' && format === undefined) keys.take(call, kind);
}

/**
 * Returns undefined if no earlier release has called a model after the entry at `end`, where the transcript ends.
 * Old and new workers may have taken turns. `isOwn`: see `identifyConversation`.
 */
export function findImport(
  calls: OpenedCalls,
  isOwn: boolean,
  task: string,
  opening: readonly ModelMessage[],
  end: number,
): CallFinder | undefined {
  const entries = calls.journal.begun;
  if (entries.findLastIndex(isEarlierAnswer) <= end) return undefined;
  const prompts = readPrompts(entries);
  const start = canonicalJson(opening.map(promptMessage));
  const isRow = parseRowId(task) !== undefined;
  const belongs = (prompt: readonly PromptMessage[] = []): boolean => {
    const [first] = prompt[0]?.content ?? [];
    if (first?.type === 'text' && first.text.startsWith(THREAD_INSTRUCTIONS)) return false;
    // The input of a row may have been corrected since.
    return (
      !isRow ||
      canonicalJson(prompt.filter(({ role }) => role !== 'system').slice(0, opening.length)) === start
    );
  };
  const answers = entries.flatMap((entry, at) =>
    isOwn && isEarlierAnswer(entry) && belongs(prompts[at]) ? [at] : [],
  );
  return new EarlierRelease(calls, answers, end);
}

/** The rest of the loop sees only `OpenStep.isImported`. */
class EarlierRelease implements CallFinder {
  /**
   * `answers`: indexes of the entries that may be imported. Other calls are only found by their requests. `last`: index
   * of the entry of the last answer that the conversation has.
   */
  constructor(
    private readonly calls: OpenedCalls,
    private answers: readonly number[],
    private last: number,
  ) {}

  /** The recorded summaries are found by their requests, which had the earlier turns as they were, and no sender. */
  async adaptOpening(
    { earlier }: Opening,
    messages: TranscriptMessage[],
    turn: TurnHooks | undefined,
  ): Promise<Opening> {
    return { messages, sender: undefined, earlier: turn ? await readEarlierTurns(turn) : earlier };
  }

  makeKey(keys: OpenedCalls['keys'], call: Call<LanguageModelV3GenerateResult>): string {
    return keys.next(call);
  }

  /** If a changed prompt has led to several answers, the latest one counts. */
  async findNextAnswer(): Promise<string | undefined> {
    const { journal, keys } = this.calls;
    const keyAt = (at: number): string => (journal.begun[at] as CallEntry).call;
    const candidates = this.answers
      .filter((at) =>
        at === this.last ? !keys.has(keyAt(at)) : at > this.last && callIndex(keyAt(at)) >= keys.modelCalls,
      )
      .sort((a, b) => callIndex(keyAt(a)) - callIndex(keyAt(b)) || b - a);
    for (const at of candidates) {
      if ((await journal.recall(keyAt(at))) === undefined) continue;
      this.last = at;
      return keyAt(at);
    }
    this.answers = [];
    return undefined;
  }

  /** Finds the records as far as their order tells. */
  findTools(answer: string, calls: readonly LanguageModelV3ToolCall[]): ImportedCall[] {
    const after = this.readAfter(answer);
    if (after === undefined) return [];
    const tools = after.entries.filter(({ kind, format }) => kind === 'tool' && !format);
    return calls.map((call) => {
      const alike = calls.filter(({ toolName }) => toolName === call.toolName);
      const keys = [
        ...new Set(tools.filter(({ name }) => name === call.toolName).map((entry) => entry.call)),
      ];
      return {
        key: keys.length === alike.length ? keys[alike.indexOf(call)] : undefined,
        // The model has read the results. A call without a record was rejected then, and must not run now.
        refusal: after.hasNextAnswer ? `The tool ${call.toolName} was not run` : undefined,
      };
    });
  }

  /** A lower `maxSteps` does not end an import halfway. */
  extendSteps(answer: string | undefined, left: number): number {
    return this.hasNextAnswer(answer) ? Math.max(left, CALLS_TO_FINISH) : left;
  }

  hasNextAnswer(answer: string | undefined): boolean {
    return this.readAfter(answer)?.hasNextAnswer === true;
  }

  /** Returns the entries between an imported answer and the next one. Undefined if `answer` is not the last imported one. */
  private readAfter(
    answer: string | undefined,
  ): { entries: CallEntry[]; hasNextAnswer: boolean } | undefined {
    const { begun } = this.calls.journal;
    if (answer === undefined || begun[this.last]?.call !== answer) return undefined;
    const later = begun.slice(this.last + 1);
    const end = later.findIndex(
      (entry) => isEarlierAnswer(entry) && callIndex(entry.call) > callIndex(answer),
    );
    return { entries: end < 0 ? later : later.slice(0, end), hasNextAnswer: end >= 0 };
  }
}

/** Returns the earlier turns as the model has read them. */
async function readEarlierTurns({ earlier, readSummarised }: TurnHooks): Promise<EarlierTurns | undefined> {
  const history = earlier?.history.blocks.length ? await readSummarised() : undefined;
  return earlier && history ? { ...earlier, history, isSummarised: true } : earlier;
}

function isEarlierAnswer({ kind, unordered, format }: CallEntry): boolean {
  return kind === 'model' && unordered === undefined && format === undefined;
}
