/**
 * Passes the imported messages of the user through the agent's `prompt`. An import runs without a worker, so the next
 * turn does that, and the thread keeps the results.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import { countOf } from '../../core/text/count-of';
import { type FailureType, isCadreError } from '../../core/errors/failures';
import type { ChatMessage, Exchange, History, Passage, SentText } from '../../core/thread/records';
import { findSender, toModelContent } from '../../core/thread/user-message';
import { partsOf } from '../../storage/thread/earlier-turns';
import { addPackedBlock, packExchanges, readExchanges } from '../../storage/thread/history-blocks';
import { TurnRecords } from '../../storage/thread/thread-store';
import { attributePrompt } from '../../storage/transcript/authors';
import { mapConcurrently } from '../../util/map-concurrently';
import { holdsUntrusted } from '../../util/untrusted';
import { type MessageFunction, PromptFunctions } from '../prompts/prompt-functions';
import { listDataParts, withAttachments } from './sent-message';

interface Reader<Input> {
  readonly name: string;
  readonly input?: StandardSchemaV1<unknown, Input>;
  readonly prompt: MessageFunction<Input>;
  readonly trustsTool: (tool: string) => boolean;
}

const READS_AT_ONCE = 16;
/** Other failures of Cadre, such as a reached budget, are not caused by the message. They end the attempt. */
const MESSAGE_FAILURES: readonly FailureType[] = ['ConfigInvalid', 'InputInvalid', 'AgentInputInvalid'];
const LEFT_OUT: ChatMessage = {
  role: 'user',
  content: '[This message is left out, because it could not be read.]',
  writtenBy: 'cadre',
};

export class ImportedPrompts<Input> {
  private failures = 0;
  private hasChanged = false;
  private isUntrusted = false;

  constructor(
    private readonly reader: Reader<Input>,
    private readonly context: AgentContext,
  ) {}

  /** Returns the history with the results of `prompt`. Its blocks are in the folder of the thread with this `key`. */
  async apply(history: History, key: string): Promise<History> {
    const { artifacts } = this.context;
    const exchanges = await readExchanges(artifacts, history);
    const sent = await mapConcurrently(exchanges, READS_AT_ONCE, async ([first]) =>
      first?.unprompted ? new TurnRecords(artifacts, first.unprompted.turn).message.read() : undefined,
    );
    const turns: { readonly exchange: Exchange }[] = [];
    // One at a time, so that the recorded calls of `prompt` have the same order in a retry.
    for (const [index, exchange] of exchanges.entries()) {
      const [first] = exchange;
      turns.push({ exchange: first?.unprompted ? [await this.convert(first, sent[index])] : exchange });
    }
    const { hasUnprompted: _hasUnprompted, ...rest } = history;
    const marked: History = {
      ...rest,
      ...(this.failures > 0 && { hasUnprompted: true }),
      ...(this.isUntrusted && { untrusted: true }),
    };
    if (this.failures > 0)
      this.context.decide({
        type: 'promptShortened',
        rationale: `The model did not get ${countOf(this.failures, 'imported message')}, because the agent's \`input\` or \`prompt\` failed. The worker's log has the first error`,
      });
    if (!this.hasChanged) return marked;
    const packed = await packExchanges(artifacts, key, turns);
    return packed.reduce<History>((all, { block }) => addPackedBlock(all, block), { ...marked, blocks: [] });
  }

  private async convert(passage: Passage, sent: SentText | undefined): Promise<Passage> {
    const { unprompted, ...rest } = passage;
    const [before, ...answers] = passage.messages;
    try {
      if (sent === undefined) throw new Error(`The message of ${unprompted?.turn} is not in the store`);
      const messages = await this.runPrompt(sent, unprompted?.notes ?? []);
      this.hasChanged = true;
      this.isUntrusted ||= this.hasUntrusted(messages);
      return { ...rest, messages: [...attributePrompt(messages, findSender(sent)), ...answers] };
    } catch (error) {
      this.context.signal.throwIfAborted();
      if (isCadreError(error) && !MESSAGE_FAILURES.some((type) => type === error.type)) throw error;
      // One old message must not fail every turn, and `prompt` may exist to hide its text. The next turn tries again.
      if (this.failures === 0)
        this.context.log.warn(
          "An imported message is left out, because the agent's `input` or `prompt` failed",
          { id: sent?.id, error },
        );
      this.failures += 1;
      this.hasChanged ||= before?.content !== LEFT_OUT.content;
      return { ...passage, messages: [LEFT_OUT, ...answers] };
    }
  }

  private async runPrompt(sent: SentText, notes: readonly string[]): Promise<ModelMessage[]> {
    const { name, prompt } = this.reader;
    const functions = new PromptFunctions(name, await this.parseInput(sent.text), this.context);
    const made = await functions.importedMessages(prompt, listDataParts(sent), {
      mayBeEmpty: sent.text.trim() === '',
    });
    const content = made.length === 0 ? toModelContent(sent) : sent.files;
    return withAttachments(made, [
      ...content,
      ...notes.map((text) => ({ type: 'text', text, writtenBy: 'cadre' })),
    ]);
  }

  private async parseInput(text: string): Promise<Input> {
    const parsed = await this.reader.input?.['~standard'].validate(text);
    if (parsed === undefined) return text as Input;
    if (parsed.issues) throw new Error(`\`input\` refuses its text: ${parsed.issues[0]?.message}`);
    return parsed.value;
  }

  private hasUntrusted(messages: readonly ModelMessage[]): boolean {
    const tools = messages
      .flatMap(partsOf)
      .flatMap((part) => ('toolName' in part ? [String(part.toolName)] : []));
    return holdsUntrusted(JSON.stringify(messages)) || !tools.every(this.reader.trustsTool);
  }
}
