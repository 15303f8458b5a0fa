/**
 * The conversation of a model agent that answers in a thread.
 *
 * 1. The earlier turns come from the record of the turn's start, so each attempt sends the same prompt.
 * 2. After untrusted text in this turn or an earlier one, write tools ask a person.
 * 3. The new messages are stored before the step completes. They enter the transcript only if the task does.
 */
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import { CadreError } from '../../core/failures';
import type { ChatMessage, StartedTurn } from '../../core/thread/records';
import { ANSWER_STEP } from '../../core/thread/turn';
import { turnOfTask } from '../../core/thread/turn-of-task';
import { userMessage } from '../../core/thread/user-message';
import { readExchanges, writeBlock } from '../../storage/thread/history-blocks';
import { TurnRecords } from '../../storage/thread/thread-store';
import { isOverflow } from '../context-overflow';
import { type Conversation, converse, toMessages } from '../conversation';
import { withFileContents } from '../file-parts';
import { withHandedFiles } from '../handed-files';
import { buildPrompt, withOpening } from '../prompt';
import { type PromptFunction, PromptFunctions } from '../prompt-functions';
import type { ToolRights, ToolRun } from '../tools/tool-run';
import { untrusted } from '../tools/untrusted';
import { earlierMessages, partsOf } from './earlier-turns';
import { type EarlierTurns, HISTORY_MAXIMUM_BYTES, sizeOf, summarise } from './summary';
import { readAttemptState } from '../../activities/attempt/attempt-state';

interface Speaker<Input> {
  readonly name: string;
  readonly prompt?: PromptFunction<Input>;
}

type Unprompted<Value> = Omit<Conversation<Value>, 'prompt'>;

export class Turn<Input> {
  private constructor(
    private readonly speaker: Speaker<Input>,
    private readonly input: Input,
    private readonly context: AgentContext,
    private readonly records: TurnRecords,
    private readonly start: StartedTurn,
  ) {}

  /** Returns undefined unless the step answers in a turn, or got the conversation of a turn by a handoff. */
  static async of<Input>(
    speaker: Speaker<Input>,
    input: Input,
    context: AgentContext,
  ): Promise<Turn<Input> | undefined> {
    const id = turnOfTask(context.task);
    if (id === undefined || (context.step !== ANSWER_STEP && context.conversation === undefined))
      return undefined;
    const records = new TurnRecords(context.artifacts, id);
    const start = await records.start.read();
    if (start?.kind !== 'started') throw missingRecords(id);
    return new Turn(speaker, input, context, records, start);
  }

  async converse<Value>(given: Unprompted<Value>): Promise<Value> {
    const { context, start } = this;
    const { tools, settings } = given;
    const conversation = { ...given, rights: (tool: string) => askingRights(given.rights(tool), tools) };
    if (start.state.untrusted) tools.readsAgent();
    if (context.step !== ANSWER_STEP) {
      const handed = await withHandedFiles(await buildPrompt(this.speaker, this.input, context), context);
      return this.run(conversation, toMessages(handed), []);
    }

    const { history, overflowed } = start.state;
    const added = await this.newMessages();
    const earlier = { summary: history.summary, exchanges: await readExchanges(context.artifacts, history) };
    const afterSummary = async (): Promise<Value> =>
      this.run(conversation, await this.loadMessages(await this.summarise(earlier, given)), added);
    const hasTurns = earlier.exchanges.length > 0;
    if (hasTurns && (overflowed || sizeOf(earlier.exchanges) > HISTORY_MAXIMUM_BYTES)) return afterSummary();
    let calls = 0;
    const counted: typeof settings = {
      ...settings,
      prepareStep: (step) => {
        calls += 1;
        return settings.prepareStep?.(step);
      },
    };
    try {
      return await this.run({ ...conversation, settings: counted }, await this.loadMessages(earlier), added);
    } catch (error) {
      // A new start after the first answer could run a tool twice. The next turn summarises in that case.
      if (!isOverflow(error) || !hasTurns || calls > 1) throw error;
      return afterSummary();
    }
  }

  private async run<Value>(
    conversation: Unprompted<Value>,
    earlier: readonly ModelMessage[],
    added: readonly ModelMessage[],
  ): Promise<Value> {
    const { artifacts, idempotencyKey } = this.context;
    const { tools } = conversation;
    const loaded = await withFileContents(added, artifacts);
    const references = added.flatMap(partsOf);
    const stored = new Map(loaded.flatMap(partsOf).map((part, index) => [part, references[index]]));
    const withReferences = ({ content, ...message }: ModelMessage): ChatMessage => ({
      ...message,
      content: typeof content === 'string' ? content : content.map((part) => stored.get(part) ?? part),
    });
    const save = (all: readonly ModelMessage[]): Promise<void> => {
      // Includes the results of the last tools.
      tools.beforeCall();
      const reply = {
        messages: [...appendedTo(earlier, all), ...all.slice(earlier.length)].map(withReferences),
        untrusted: tools.hasReadUntrusted,
        scheduledAt: readAttemptState(this.context).scope?.scheduledAt ?? Date.now(),
      };
      return this.records.addReply(idempotencyKey, this.speaker.name, reply);
    };
    return converse({
      ...conversation,
      prompt: [...earlier, ...loaded],
      turn: { earlier: earlier.length, save },
    });
  }

  /** Returns the user's message, or the result of `prompt` with the message's files. */
  private async newMessages(): Promise<ModelMessage[]> {
    const { name, prompt } = this.speaker;
    const sent = await this.records.message.read();
    if (sent === undefined) throw missingRecords(this.context.task);
    const fromUser = (content: readonly object[]): ModelMessage =>
      ({ role: 'user', content }) as ModelMessage;
    const { input, start } = this;
    // The agent's schema, or the overrides of a fork, may have changed the text.
    const text = typeof input === 'string' && !start.keepsInput ? input : sent.text;
    if (prompt === undefined || start.keepsInput) return [fromUser(userMessage('', { ...sent, text }).parts)];
    const made = await new PromptFunctions(name, input, this.context).messages(prompt);
    if (sent.files.length === 0) return made;
    const last = made.at(-1);
    return last?.role === 'user'
      ? [...made.slice(0, -1), fromUser([...partsOf(last), ...sent.files])]
      : [...made, fromUser(sent.files)];
  }

  private async loadMessages({ summary, exchanges }: EarlierTurns): Promise<ModelMessage[]> {
    const messages = await withFileContents(
      earlierMessages(this.speaker.name, exchanges),
      this.context.artifacts,
    );
    if (summary === undefined) return messages;
    const text = `Summary of the conversation so far:\n${this.start.state.untrusted ? untrusted('summary', summary) : summary}`;
    return withOpening(
      text,
      messages.length > 0 ? messages : [{ role: 'assistant', content: 'Understood.' }],
    );
  }

  /** Stores the summary at once, so that the next turn has it even if this one fails. */
  private async summarise<Value>(
    earlier: EarlierTurns,
    { settings }: Unprompted<Value>,
  ): Promise<EarlierTurns> {
    const { summary, exchanges } = await summarise(earlier, settings.model, this.context);
    await this.records.summarised.write({
      summary,
      blocks: [await writeBlock(this.context.artifacts, this.start.key, exchanges)],
    });
    return { summary, exchanges };
  }
}

/** Returns the text that `turn.say` has appended to the last of the `earlier` messages, as a separate message. */
function appendedTo(earlier: readonly ModelMessage[], all: readonly ModelMessage[]): ModelMessage[] {
  const before = earlier.at(-1);
  const after = all[earlier.length - 1];
  if (before === undefined || after?.role !== 'user' || after === before) return [];
  const { length } = before.content;
  const content =
    typeof after.content === 'string' ? after.content.slice(length).trim() : after.content.slice(length);
  return [{ role: 'user', content }];
}

/** Makes a write tool ask for approval when it would otherwise be refused. */
function askingRights(rights: ToolRights, tools: ToolRun): ToolRights {
  if (rights.approval || rights.effect === 'read' || rights.allowWritesAfterUntrusted) return rights;
  return {
    ...rights,
    get approval() {
      return tools.hasReadUntrusted;
    },
  };
}

function missingRecords(turn: string): CadreError {
  return new CadreError('ArtifactMissing', `The records of ${turn} are not in this worker's artifact store`);
}
