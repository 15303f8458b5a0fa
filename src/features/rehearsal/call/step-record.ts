/** The recorded model calls of one agent in one step. Each record is read once, however many calls need it. */
import type { ModelMessage, ToolResultPart } from 'ai';
import { loadInput } from '../../../activities/agent-activity';
import { valueAt } from '../../../core/values/json';
import type { StepInputs } from '../../../core/task/activity-payloads';
import { type TaskState, planStep } from '../../../core/event-log/state';
import { stepInputs } from '../../../core/task/step-inputs';
import { readKey, recordsOf } from '../../../core/task/usage';
import { readBallotStep } from '../../../core/task/vote';
import { FileContents } from '../../../models/prompts/file-parts';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { type CallEntry, CallJournal, type JournalRecord } from '../../../storage/calls/call-journal';
import type { CallStore } from '../../../storage/calls/call-places';
import {
  type LoopState,
  type RequestSettings,
  type TranscriptChange,
  type Trust,
  type View,
  conversationAt,
} from '../../../storage/transcript/entries';
import { upgradeTranscript } from '../../../storage/transcript/upgrade-transcript';
import { TranscriptReader, listChanges } from '../../../storage/transcript/read-transcript';
import { viewMessages } from '../../../storage/transcript/view';
import { mapConcurrently } from '../../../util/map-concurrently';
import { Unrehearsable } from './not-rehearsed';
import { Recent } from './recent';
import type { RecordedResult } from './recorded-time';

export interface TaskRecord {
  readonly id: string;
  readonly state: TaskState;
  readonly calls: CallStore;
  readonly artifacts: ArtifactStore;
}

export interface AnsweredCall {
  readonly entry: CallEntry;
  readonly record: JournalRecord;
}

/** A conversation just before one of its calls. */
export interface RecordedConversation {
  readonly messages: ModelMessage[];
  readonly state: LoopState;
  readonly trust: Trust;
}

const READ_AT_ONCE = 8;
const VIEWS_KEPT = 4;

export class StepRecord {
  private reader: TranscriptReader;
  private files: FileContents;
  private readonly earlier = new Recent<View, ModelMessage[]>(VIEWS_KEPT);
  private readonly input = new Recent<'input', unknown>(1);

  private constructor(
    readonly task: TaskRecord,
    readonly work: ReturnType<typeof readKey>,
    readonly journal: CallJournal,
    readonly calls: readonly AnsweredCall[],
  ) {
    this.reader = new TranscriptReader(journal, task.artifacts);
    this.files = new FileContents(task.artifacts);
  }

  /** `key`: a `usageKey`. */
  static async read(task: TaskRecord, key: string): Promise<StepRecord> {
    const { action, agent } = recordsOf(task.state, key);
    const journal = new CallJournal(task.calls, action, agent);
    await journal.open();
    const entries = journal.begun.filter(({ kind, copy }) => kind === 'model' && !copy);
    const calls = await mapConcurrently(entries, READ_AT_ONCE, async (entry) => {
      const record = await journal.recall(entry.call);
      return record?.try === entry.try ? [{ entry, record }] : [];
    });
    return new StepRecord(task, readKey(key), journal, calls.flat());
  }

  get inputs(): StepInputs {
    const { step } = this.work;
    const { state } = this.task;
    const planned = planStep(state, step) ?? planStep(state, readBallotStep(step)?.step ?? step);
    if (planned === undefined) throw new Unrehearsable('promptNotRecorded');
    return stepInputs(state, planned);
  }

  readInput(): Promise<unknown> {
    return this.input.read('input', () => loadInput(this.inputs, this.task.artifacts));
  }

  /** Returns true if the model of `call` had taken over from another one. Only its first answer says so. */
  isByFallback(call: AnsweredCall): boolean {
    return this.calls
      .slice(0, this.calls.indexOf(call) + 1)
      .some(
        ({ entry, record }) =>
          entry.name === call.entry.name &&
          valueAt(record.result, ['providerMetadata', 'cadre', 'fellBack']) !== undefined,
      );
  }

  async readConversation(entry: CallEntry): Promise<RecordedConversation> {
    const changes = this.listChanges(entry);
    const view = changes.findLast((change) => change.view !== undefined)?.view;
    const last = changes.at(-1);
    if (view === undefined || last === undefined) throw new Unrehearsable('promptNotRecorded');
    return this.forgettingFailure(async () => {
      const earlier = await this.earlier.read(view, () => this.reader.readEarlier(view));
      const messages = viewMessages(view, earlier, await this.reader.readMessages(changes, view));
      const { state } = upgradeTranscript(changes, last);
      return { messages: await this.files.withContents(messages), state, trust: last.trust };
    });
  }

  /** Returns the first messages of the call's conversation, with references to their files. */
  async readOpening(entry: CallEntry): Promise<ModelMessage[]> {
    const [first] = this.listChanges(entry);
    if (first?.view === undefined) throw new Unrehearsable('promptNotRecorded');
    const messages = await this.forgettingFailure(() => this.reader.readMessages([first]));
    return messages.slice(0, first.view.opening);
  }

  /** Returns the results of the tools that `call` has asked for. Empty if no later call has got them. */
  async readToolResults({ entry: { place = '' } }: AnsweredCall): Promise<ToolResultPart[]> {
    const { position } = this.journal.entryAt(place)?.transcript ?? {};
    const next = this.journal.begun.find(
      ({ place: other = '', transcript }) =>
        transcript?.after !== undefined &&
        transcript.after === position &&
        conversationAt(other) === conversationAt(place),
    )?.transcript;
    if (next === undefined) return [];
    const messages = (await this.forgettingFailure(() =>
      this.reader.unpack(next.messages),
    )) as ModelMessage[];
    return messages
      .flatMap(({ role, content }) => (role === 'tool' ? content : []))
      .filter((part) => part.type === 'tool-result');
  }

  async readInstructions(entry: CallEntry): Promise<string[]> {
    const texts = this.journal.begun.find(({ system }) => system?.texts && system.hash === entry.system?.hash)
      ?.system?.texts;
    if (texts === undefined) throw new Unrehearsable('promptNotRecorded');
    return (await this.forgettingFailure(() => this.reader.unpack(texts))) as string[];
  }

  /** Returns the result of the agent's function `field` that `call` has used. Without one, its time is that of the step. */
  async readResult(field: 'instructions' | 'prompt', call: CallEntry): Promise<RecordedResult> {
    const { begun } = this.journal;
    const name = `${this.work.actor}: ${field}`;
    const entry = begun.slice(0, begun.indexOf(call)).findLast((one) => one.name === name);
    const record = entry && (await this.journal.recall(entry.call));
    return { at: entry?.at ?? this.startedAt, text: JSON.stringify(record?.result) ?? '' };
  }

  /** The time of the step's first call, in ms since 1970. */
  get startedAt(): number {
    return this.journal.begun[0]?.at ?? Date.now();
  }

  findSettings(entry: CallEntry): RequestSettings | undefined {
    return this.journal.begun.find(
      ({ settings }) => settings?.value && settings.hash === entry.settings?.hash,
    )?.settings?.value;
  }

  private listChanges({ place = '' }: CallEntry): TranscriptChange[] {
    const { begun } = this.journal;
    const end = begun.findIndex((entry) => entry.place === place) + 1;
    return listChanges(begun.slice(0, end), conversationAt(place));
  }

  /** Both readers keep failed reads, which a retry after an outage must not get. */
  private async forgettingFailure<Value>(read: () => Promise<Value>): Promise<Value> {
    try {
      return await read();
    } catch (error) {
      this.reader = new TranscriptReader(this.journal, this.task.artifacts);
      this.files = new FileContents(this.task.artifacts);
      throw error;
    }
  }
}
