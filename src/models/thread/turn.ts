/**
 * The conversation of a model agent that answers in a thread.
 *
 * 1. The earlier turns come from the record of the turn's start, and stay in the thread's blocks.
 * 2. After untrusted text in this turn or an earlier one, write tools ask a person.
 * 3. The new messages are stored before the step completes. They enter the transcript only if the task does.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import { readAttemptState } from '../../activities/attempt/attempt-state';
import { partWriterOf } from '../../activities/streams/part-writer';
import { CadreError } from '../../core/errors/failures';
import type { History, Reply, SentText, StartedTurn } from '../../core/thread/records';
import type { ReplacedWrite } from '../../core/thread/replaced-write';
import { toEndingFields } from '../../core/thread/stop-reason';
import { ANSWER_STEP } from '../../core/thread/turn';
import { isTurn, turnOfTask } from '../../core/thread/turn-of-task';
import { findSender, toModelContent } from '../../core/thread/user-message';
import { writeBlock } from '../../storage/thread/history-blocks';
import { takeOpenedTurn } from '../../storage/thread/opened-turns';
import { TurnRecords, transcriptFolder } from '../../storage/thread/thread-store';
import { ThreadSummaries } from '../../storage/thread/thread-summaries';
import { withModel } from '../agent-model';
import { converse } from '../conversation';
import { withHandedFiles } from '../delegation/handed-conversation';
import { buildPrompt, markUserTexts, toMessages } from '../prompts/prompt';
import { modelName } from '../providers/model-object';
import { type MessageFunction, PromptFunctions } from '../prompts/prompt-functions';
import type { WithParts } from '../loop/part-list';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { TurnHooks } from '../loop/conversation-options';
import type { AnswerEnding } from '../loop/loop-end';
import type { StoredFolder } from '../../core/values/stored-folder';
import { adoptFiles } from '../../storage/store-file';
import { ImportedPrompts } from './imported-prompts';
import { fromUser, listDataParts, withAttachments } from './sent-message';
import { TurnEnding } from './turn-ending';
import { refuseUnreadable } from './unreadable-files';
import { userText } from '../../util/wording';

interface Speaker<Input> {
  readonly name: string;
  readonly input?: StandardSchemaV1<unknown, Input>;
  readonly output?: unknown;
  readonly prepare?: unknown;
  readonly prompt?: MessageFunction<Input>;
}

type Unprompted<Value> = Omit<WithParts<Value>, 'prompt'>;

/** Names the reply that an agent leaves for the next one, which knows only the step of its caller. */
const HANDOFF = 'handoff';

export class Turn<Input> {
  private constructor(
    private readonly speaker: Speaker<Input>,
    private readonly input: Input,
    private readonly context: AgentContext,
    private readonly records: TurnRecords,
    private readonly start: StartedTurn,
    private readonly sent: SentText,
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
    const runId = readAttemptState(context).scope?.runId;
    const opened = runId === undefined ? undefined : takeOpenedTurn(runId);
    const [start, sent] = opened
      ? [opened.start, opened.sent]
      : await Promise.all([records.start.read(), records.message.read()]);
    if (start?.kind !== 'started' || sent === undefined) throw missingRecords(id);
    return new Turn(speaker, input, context, records, start, sent);
  }

  get replacedWrites(): readonly ReplacedWrite[] {
    return this.start.replacedWrites ?? [];
  }

  get unansweredWrites(): readonly ReplacedWrite[] {
    return this.start.state.unansweredWrites ?? [];
  }

  /** The version of the workspace after the turn before. */
  get workspace(): StoredFolder | undefined {
    return this.start.state.workspace?.version;
  }

  /**
   * `mayWrite`: returns true for a tool or a delegate that may change the outside world. `ofDelegate`: the ending if a
   * delegate has handed the conversation over, so that its caller reads the answer.
   */
  async converse<Value>(
    given: Unprompted<Value>,
    mayWrite: (tool: string) => boolean,
    ofDelegate?: AnswerEnding,
  ): Promise<Value> {
    const { context, start, records } = this;
    const { tools } = given;
    const { overflowed = false, refused = 0, refusedReplaced = 0 } = start.state;
    const isHanded = context.step !== ANSWER_STEP;
    if (!isHanded && this.speaker.prepare !== undefined) await this.checkFiles(given.settings.model);
    const prompt = await this.makeOpening();
    const history = isHanded ? start.state.history : await this.promptImported(given);
    const read = history.untrusted ?? start.state.untrusted;
    const untrusted = read === undefined ? undefined : (true as const);
    const origin = start.state.untrustedOrigin ?? 'text of an earlier turn';
    if (untrusted) tools.trust.noteAgentText(origin, read === 'receipts');
    const hasEarlier = !isHanded && (history.summary !== undefined || history.blocks.length > 0);
    const ending = await this.openEnding(given, mayWrite);
    const turn: TurnHooks = {
      earlier: hasEarlier
        ? {
            reader: this.speaker.name,
            model: modelName(given.settings.model),
            history,
            ...omitUndefined({ untrusted }),
          }
        : undefined,
      sender: isHanded ? 'caller' : findSender(this.sent),
      folder: isTurn(context.task) ? transcriptFolder(start.key) : undefined,
      ended: start.state.ended,
      summaries: new ThreadSummaries(context.artifacts, start.key),
      hasOverflowed: overflowed,
      isHanded,
      save: async (messages) => {
        // Includes the results of the last tools.
        tools.beforeCall();
        const scheduledAt = given.attempt.scope?.scheduledAt ?? Date.now();
        const workspace = tools.workspace?.version;
        await adoptFiles(context.artifacts, workspace);
        // The first write counts, so a summary of this turn stays.
        if (history !== start.state.history) await records.summarised.write(history);
        const writer = partWriterOf(context);
        const isOneText = messages.length === 2 && writer?.isOneText === true;
        const isWhole = !isHanded && given.attempt.step?.attempt.isFirst === true;
        const needsGroups = !isOneText || ending?.reason !== undefined || this.speaker.output !== undefined;
        const groups = isWhole && needsGroups ? writer?.toGroups() : undefined;
        const reply = {
          messages,
          untrusted: tools.trust.hasOnlyReceipts ? ('receipts' as const) : tools.trust.hasReadUntrusted,
          scheduledAt,
          ...omitUndefined({ workspace, untrustedOrigin: tools.trust.delegateCause ?? tools.trust.cause }),
          ...toEndingFields(ending?.reason),
        };
        const add = (shown: Pick<Reply, 'isOneText' | 'groups'>): Promise<void> =>
          records.addReply(context.idempotencyKey, this.speaker.name, { ...reply, ...shown });
        // An agent that wraps this one may show more. The end of the turn must then read the stream.
        writer?.onLaterOutput(() => add({}));
        if (ending && given.delegation?.handsOver) {
          const note = { messages: [], untrusted: false, scheduledAt, hasResponded: ending.hasResponded };
          await records.addReply(`${context.task}/${context.step}`, HANDOFF, note);
        }
        return add({ ...(isOneText && { isOneText }), ...omitUndefined({ groups }) });
      },
      refused,
      refusedReplaced,
      storeTurns: (exchanges) => writeBlock(context.artifacts, start.key, exchanges),
      // The next turn has the summary even if this one fails.
      keepHistory: (kept) =>
        records.summarised.write({
          ...kept,
          ...omitUndefined({ hasUnprompted: history.hasUnprompted, untrusted: history.untrusted }),
        }),
      readSummarised: () => records.summarised.read(),
    };
    const conversation: WithParts<Value> = {
      ...given,
      prompt,
      turn,
    };
    return converse(conversation, undefined, ending ?? ofDelegate);
  }

  /** Returns the messages with which the agent's part of the turn begins. */
  async makeOpening(): Promise<ModelMessage[]> {
    const { speaker, input, context } = this;
    if (context.step === ANSWER_STEP) return this.newMessages();
    return toMessages(
      await withHandedFiles(await buildPrompt(speaker, input, context, listDataParts(this.sent)), context),
    );
  }

  /** Returns the earlier turns, after `prompt` has converted the imported messages among them. */
  private async promptImported({ rights }: Unprompted<unknown>): Promise<History> {
    const { prompt } = this.speaker;
    const { key, keepsInput, state } = this.start;
    if (!state.history.hasUnprompted || prompt === undefined) return state.history;
    // This agent's `prompt` expects the input of a handoff, and not the user's text.
    if (keepsInput && state.handoff !== undefined) return state.history;
    const trustsTool = (tool: string): boolean => rights(tool).trusted === true;
    return new ImportedPrompts({ ...this.speaker, prompt, trustsTool }, this.context).apply(
      state.history,
      key,
    );
  }

  /** Throws InputInvalid if `model` cannot read a file. A success is recorded, so a later attempt does not fail halfway. */
  private async checkFiles(model: unknown): Promise<void> {
    const { context, sent, speaker } = this;
    if (sent.files.length === 0) return;
    const run = async (): Promise<true> => {
      const refusal = await refuseUnreadable(withModel({}, model), sent.files, context.artifacts);
      if (refusal !== undefined) throw new CadreError('InputInvalid', refusal.message);
      return true;
    };
    const name = `${speaker.name}: files`;
    await context.calls.run({ kind: 'tool', name, request: null, run, unpaid: () => true, trace: false });
  }

  /** Returns undefined if the answer needs a text: it has a schema, or a delegate has handed over and its caller reads it. */
  private async openEnding(
    given: Unprompted<unknown>,
    mayWrite: (tool: string) => boolean,
  ): Promise<TurnEnding | undefined> {
    const { task, step, caller } = this.context;
    if (this.speaker.output !== undefined) return undefined;
    if (step === ANSWER_STEP) return new TurnEnding(given, mayWrite, false);
    const note = await this.records.lastReply(`${task}/${caller}`, HANDOFF);
    return note && new TurnEnding(given, mayWrite, note.hasResponded === true);
  }

  /** Returns the user's message, or the result of `prompt` with the message's files. */
  private async newMessages(): Promise<ModelMessage[]> {
    const { name, prompt } = this.speaker;
    const { input, start, sent } = this;
    // The agent's schema, or the overrides of a fork, may have changed the text.
    const text = typeof input === 'string' && !start.keepsInput ? input : sent.text;
    const asSent = [fromUser(toModelContent({ ...sent, text }))];
    if (findSender(sent) === 'user') userText(text);
    if (prompt === undefined || start.keepsInput) return asSent;
    const functions = new PromptFunctions(name, input, this.context);
    const made = await functions.messages(prompt, listDataParts(this.sent), {
      mayBeEmpty: text.trim() === '',
    });
    markUserTexts(made);
    return made.length === 0 ? asSent : withAttachments(made, sent.files);
  }
}

function missingRecords(turn: string): CadreError {
  return new CadreError(
    'ArtifactMissing',
    `The records of ${turn} are not in this worker's artifact store. If the store was restored from a backup, the turn cannot continue: check the effects of its calls, and cancel it`,
  );
}
