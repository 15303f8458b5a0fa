/**
 * Imports a conversation that a release before format 4 has begun. Its answers are taken in their order, whatever
 * their requests were, and the next new call writes them into the transcript. Its stored prompts cannot be used,
 * because they lack files and signatures.
 */
import type { LanguageModelV3ToolCall } from '@ai-sdk/provider';
import type { ModelMessage } from 'ai';
import type { OpenedCalls } from '../../activities/calls/placed-call';
import { canonicalJson } from '../../core/json';
import type { PromptMessage } from '../../core/prompt-message';
import { parseRowId } from '../../core/rows';
import { readPrompts } from '../../core/sent-prompts';
import { type CallEntry, callIndex } from '../../storage/call-journal';
import { promptMessage } from '../../storage/transcript/prompt-messages';
import { THREAD_INSTRUCTIONS } from './summary';
import type { EarlierTools } from './open-step';

export class EarlierRelease {
  /**
   * `answers`: indexes of the entries that may be imported. Other calls are only found by their requests. `last`: index
   * of the entry of the last answer that the conversation has.
   */
  private constructor(
    private readonly calls: OpenedCalls,
    private answers: readonly number[],
    private last: number,
  ) {}

  /**
   * Returns undefined if no earlier release has called a model after the entry at `end`, where the transcript ends.
   * During an upgrade, old and new workers take turns. `isOwn`: see `identifyConversation`.
   */
  static find(
    calls: OpenedCalls,
    isOwn: boolean,
    task: string,
    opening: readonly ModelMessage[],
    end: number,
  ): EarlierRelease | undefined {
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

  /** Returns the key of the next recorded answer. If a changed prompt has led to several, the latest one counts. */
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

  /** Returns the records of the tools of an imported answer, as far as their order tells. */
  findTools(answer: string, calls: readonly LanguageModelV3ToolCall[]): EarlierTools | undefined {
    const entries = this.calls.journal.begun;
    if (entries[this.last]?.call !== answer) return undefined;
    const later = entries.slice(this.last + 1);
    const end = later.findIndex(
      (entry) => isEarlierAnswer(entry) && callIndex(entry.call) > callIndex(answer),
    );
    const tools = later
      .slice(0, end < 0 ? undefined : end)
      .filter(({ kind, format }) => kind === 'tool' && !format);
    const found = calls.map((call) => {
      const alike = calls.filter(({ toolName }) => toolName === call.toolName);
      const keys = [
        ...new Set(tools.filter(({ name }) => name === call.toolName).map((entry) => entry.call)),
      ];
      return keys.length === alike.length ? keys[alike.indexOf(call)] : undefined;
    });
    return { keys: found, isOver: end >= 0 };
  }
}

function isEarlierAnswer({ kind, unordered, format }: CallEntry): boolean {
  return kind === 'model' && unordered === undefined && format === undefined;
}
