/** Reads transcripts from a journal: for an attempt that continues one, and for a client that shows its prompts. */
import type { ModelMessage } from 'ai';
import { CadreError } from '../../core/errors/failures';
import type { PromptMessage } from '../../core/prompts/prompt-message';
import { readPrompts } from '../../core/prompts/sent-prompts';
import { mapConcurrently } from '../../util/map-concurrently';
import type { ArtifactStore } from '../artifact-store';
import type { CallEntry, CallJournal } from '../calls/call-journal';
import { earlierMessages } from '../thread/earlier-turns';
import { readExchanges } from '../thread/history-blocks';
import { type TranscriptChange, type TranscriptMessage, type View, conversationAt } from './entries';
import { type Packed, longTexts, unpack } from './packed';
import { promptMessage } from './prompt-messages';
import { forProviderOf } from './reasoning';
import { viewMessages } from './view';

const READ_AT_ONCE = 16;
/** Replaces instructions whose thread was deleted before its turn. */
const REMOVED = '[deleted]';

/** Returns the changes that lead to the latest one of a conversation, in their order. */
export function listChanges(entries: readonly CallEntry[], conversation: string): TranscriptChange[] {
  const chain: TranscriptChange[] = [];
  for (const { place = '', transcript } of entries.toReversed()) {
    if (transcript === undefined || conversationAt(place) !== conversation) continue;
    if (chain.length === 0 || chain.at(-1)?.after === transcript.position) chain.push(transcript);
  }
  return chain.toReversed();
}

export class TranscriptReader {
  private readonly texts = new Map<string, Promise<readonly string[]>>();

  constructor(
    private readonly journal: Pick<CallJournal, 'begun' | 'recall' | 'release'>,
    private readonly artifacts: ArtifactStore,
  ) {}

  /** Returns the long texts of a call's result, or of the record with fixed instructions. */
  readTexts(source: string): Promise<readonly string[]> {
    const read = async (): Promise<readonly string[]> => {
      if (!source.includes('/')) return longTexts((await this.journal.recall(source))?.result);
      const content = await this.artifacts.recall(source);
      return [content === undefined ? REMOVED : new TextDecoder().decode(content)];
    };
    const texts = this.texts.get(source) ?? read();
    this.texts.set(source, texts);
    return texts;
  }

  /** Returns one of the texts of {@link readTexts}. Throws ArtifactMissing. */
  async readText(source: string, index: number): Promise<string> {
    const text = (await this.readTexts(source))[index];
    if (text !== undefined) return text;
    throw new CadreError('ArtifactMissing', `The record of the call ${source} is missing or was changed`);
  }

  /** Frees the memory of a call's result. The next read gets it from the store. */
  release(call: string): void {
    this.texts.delete(call);
    this.journal.release(call);
  }

  /**
   * Returns the messages after `changes`. Those that `skipped` replaces may be missing. `adapt` gets the messages of each
   * change in their order, while later ones are still being read. Throws ArtifactMissing.
   */
  async readMessages(
    changes: readonly TranscriptChange[],
    skipped?: View,
    adapt = (messages: TranscriptMessage[], _change: TranscriptChange): TranscriptMessage[] => messages,
  ): Promise<TranscriptMessage[]> {
    const { opening = 0, summary } = skipped ?? {};
    const needed = changes.filter(({ from, length }) => from < opening || length > (summary?.until ?? 0));
    let previous = Promise.resolve<TranscriptMessage[]>([]);
    const added = await mapConcurrently(needed, READ_AT_ONCE, (change) => {
      previous = Promise.all([this.unpack(change.messages), previous]).then(([messages]) =>
        adapt(messages as TranscriptMessage[], change),
      );
      return previous;
    });
    const all: TranscriptMessage[] = [];
    for (const [index, { from }] of needed.entries()) {
      all.length = from;
      all.push(...(added[index] as TranscriptMessage[]));
    }
    all.length = changes.at(-1)?.length ?? 0;
    return all;
  }

  /** Returns the prompt of each entry of the journal. Undefined for tools, and in entries of format 1 and 2. */
  async readPrompts(): Promise<(readonly PromptMessage[] | undefined)[]> {
    const entries = this.journal.begun;
    const prompts = readPrompts(entries);
    const added = await mapConcurrently(entries, READ_AT_ONCE, async ({ transcript }) =>
      transcript === undefined ? [] : ((await this.unpack(transcript.messages)) as TranscriptMessage[]),
    );
    const states = new Map<string, { messages: TranscriptMessage[]; view: View; earlier: ModelMessage[] }>();
    const systems = new Map<string, PromptMessage[]>();
    for (const [index, { place = '', transcript, system, name }] of entries.entries()) {
      if (transcript !== undefined) {
        const before = states.get(`${conversationAt(place)}/${transcript.after}`);
        const view = transcript.view ?? before?.view ?? { opening: 0 };
        const earlier =
          before !== undefined && view === before.view ? before.earlier : await this.readEarlier(view);
        const messages = [...(before?.messages.slice(0, transcript.from) ?? []), ...(added[index] ?? [])];
        states.set(place, { messages, view, earlier });
      }
      if (system?.texts !== undefined) {
        const texts = (await this.unpack(system.texts)) as string[];
        systems.set(
          system.hash,
          texts.map((content) => promptMessage({ role: 'system', content })),
        );
      }
      const state = states.get(place);
      if (state === undefined || system === undefined) continue;
      const sent = forProviderOf(name, viewMessages(state.view, state.earlier, state.messages));
      prompts[index] = [...(systems.get(system.hash) ?? []), ...sent.map(promptMessage)];
    }
    return prompts;
  }

  async readEarlier({ earlier }: View): Promise<ModelMessage[]> {
    return earlier === undefined
      ? []
      : earlierMessages(earlier, await readExchanges(this.artifacts, earlier.history));
  }

  unpack(packed: Packed): Promise<unknown> {
    return unpack(packed, (source, index) => this.readText(source, index));
  }
}
