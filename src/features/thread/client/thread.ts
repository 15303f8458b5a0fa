import { randomUUID } from 'node:crypto';
import type { Client } from '@temporalio/client';
import { type Budget, readBudget } from '../../../core/budget/budget';
import { type TaskScope, readScope } from '../../../core/task-scope';
import { type Cost, addCosts, totalCost } from '../../../core/cost';
import { CadreError, inputInvalid } from '../../../core/failures';
import { type StoredFile, isStoredFile } from '../../../core/stored-file';
import { jsonBytes } from '../../../core/json';
import { validName } from '../../../core/names';
import type { ThreadMessage } from '../../../core/thread/message';
import { threadKey, turnId } from '../../../core/thread/turn';
import { userMessage } from '../../../core/thread/user-message';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { storeFiles } from '../../../storage/store-file';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { warnOfUnknown } from '../../../util/warn-of-options';
import { reportLostServer } from '../../../client/connection/lost-server';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { TaskHandle } from '../../../assembly/task-handle';
import { ThreadQueue } from './thread-queue';
import { TurnHandle } from './turn-handle';

/** Options of `client.thread`. They apply to the messages that this object sends. */
export interface ThreadOptions extends TaskScope {
  /** Name of the agent that answers. Required only for `send`. */
  readonly agent?: string;
  /**
   * Limits for all turns of the thread together. `wallTime` and `depth` apply to each turn. Default: the budget
   * that a sender gave last, or no limit.
   */
  readonly budget?: Budget;
}

export interface ThreadSendOptions {
  /** Id of the message, any text of up to 1,000 characters. A repeated id returns the first turn. Default: random. */
  readonly id?: string;
  /** Up to 20 images, PDFs or other files for the agent. */
  readonly files?: readonly (Blob | StoredFile)[];
}

/** Cost of the model calls of all ended turns, including summaries. */
export interface ThreadCost {
  readonly turns: number;
  readonly agents: readonly Cost[];
  readonly models: readonly Cost[];
  readonly total: Cost;
}

interface ThreadClient {
  readonly temporal: Client;
  readonly cadre: string;
  readonly artifacts: ArtifactStore;
}

const ID_MAXIMUM_LENGTH = 1000;
const TEXT_MAXIMUM_BYTES = 64 * 1024;
const FILES_MAXIMUM = 20;
const READS_AT_ONCE = 16;

/** A conversation with an agent. Each message starts a turn, and turns run in order. */
export class Thread<Answer = string> {
  private readonly key: string;
  private readonly options: ThreadOptions;
  private readonly queue: ThreadQueue;
  private readonly transcript: Transcript;

  constructor(
    private readonly client: ThreadClient,
    readonly id: string,
    options: ThreadOptions,
  ) {
    warnOfUnknown('client.thread', options, { agent: true, budget: true, context: true, tenant: true });
    const { temporal, cadre, artifacts } = client;
    const { agent, budget } = options;
    this.options = {
      ...(agent === undefined ? {} : { agent: validName('agent', agent) }),
      ...(budget === undefined ? {} : { budget: readBudget(budget) }),
      ...readScope(options),
    };
    this.key = threadKey(temporal.options.namespace, cadre, validId("the thread's id", id));
    this.queue = new ThreadQueue(temporal, cadre, this.key);
    this.transcript = new Transcript(artifacts, this.key);
  }

  /**
   * Sends a message of up to 64 KiB, and returns the handle of its turn. The result of the turn is the answer.
   * While the turn is queued, the methods of the handle wait for its start. Throws MessageRefused if the thread
   * has 100 unfinished turns, and NoWorker after 30 s without a worker. Also throws InputInvalid, InputTooLarge.
   */
  async send(text: string, options: ThreadSendOptions = {}): Promise<TaskHandle<Answer>> {
    warnOfUnknown('thread.send', options, { id: true, files: true });
    const { id = randomUUID(), files = [] } = options;
    const { agent } = this.options;
    if (agent === undefined) throw inputInvalid('`agent` of `client.thread`', "an agent's name", agent);
    const turn = turnId(this.key, validId("the message's `id`", id));
    checkMessage(text, files);
    const records = this.recordsOf(turn);
    if (await records.isOpen()) {
      await records.message.write({ id, text, files: await this.store(files), thread: this.id });
      await this.queue.add({ ...this.options, agent, turn });
    }
    return this.handleOf(turn);
  }

  /**
   * Returns the last `limit` messages (default: all), oldest first. An unfinished turn has only the user's
   * messages. Needs no worker.
   */
  async messages(options: { readonly limit?: number } = {}): Promise<ThreadMessage[]> {
    warnOfUnknown('thread.messages', options, { limit: true });
    const { limit = Infinity } = options;
    if (limit !== Infinity && !(Number.isInteger(limit) && limit > 0))
      throw inputInvalid('`limit`', 'a whole number from 1', limit);
    // The queue is read first. A turn that ends meanwhile is then in both lists, instead of in neither.
    const queued = await this.queue.read();
    const open = await this.openOf(queued.turns);
    const { ended } = await this.transcript.state(queued.ended);
    const length = Math.min(ended, Math.max(open.length, Math.ceil(limit / 2)));
    const numbers = Array.from({ length }, (_, index) => ended - length + index + 1);
    const entries = await mapConcurrently(numbers, READS_AT_ONCE, (number) =>
      this.transcript.entry(number).read(),
    );
    const unanswered = open.filter((turn) => entries.every((entry) => entry?.turn !== turn));
    const waiting = await mapConcurrently(unanswered, READS_AT_ONCE, async (turn) => {
      const records = this.recordsOf(turn);
      const [sent, said] = await Promise.all([records.message.read(), records.said.accepted()]);
      return sent === undefined ? [] : [sent, ...said].map((one) => userMessage(turn, one));
    });
    return [...entries.flatMap((entry) => entry?.messages ?? []), ...waiting.flat()].slice(-limit);
  }

  /** Returns the handles of the unfinished turns, the running one first. Needs no worker. */
  async openTurns(): Promise<TaskHandle<Answer>[]> {
    const { turns } = await this.queue.read();
    return (await this.openOf(turns)).map((turn) => this.handleOf(turn));
  }

  /** Returns the cost of all ended turns. Needs no worker. */
  async cost(): Promise<ThreadCost> {
    const { ended, usage } = await this.transcript.state((await this.queue.read()).ended);
    const all = [{ task: '', day: '', usage: new Map(Object.entries(usage)) }];
    const models = addCosts(all, 'model');
    return { turns: ended, agents: addCosts(all, 'agent'), models, total: totalCost(models) };
  }

  private async openOf(turns: readonly string[]): Promise<string[]> {
    const isOpen = await mapConcurrently(turns, READS_AT_ONCE, (turn) => this.recordsOf(turn).isOpen());
    return turns.filter((_, index) => isOpen[index]);
  }

  private async store(files: readonly unknown[]): Promise<StoredFile[]> {
    const stored = (await storeFiles(this.client.artifacts, files)) as unknown[];
    return stored.map((file, index) => {
      if (isStoredFile(file)) return file;
      throw inputInvalid(`\`files[${index}]\``, 'a File, a Blob or a stored file', file);
    });
  }

  private recordsOf(turn: string): TurnRecords {
    return new TurnRecords(this.client.artifacts, turn);
  }

  private handleOf(turn: string): TaskHandle<Answer> {
    return new TurnHandle(this.client.temporal, this.client.artifacts, this.queue, turn);
  }
}

reportLostServer(Thread);

function validId(what: string, id: unknown): string {
  if (typeof id === 'string' && id !== '' && id.length <= ID_MAXIMUM_LENGTH) return id;
  throw inputInvalid(what, `a text of 1 to ${ID_MAXIMUM_LENGTH} characters`, id);
}

function checkMessage(text: unknown, files: unknown): void {
  if (!Array.isArray(files) || files.length > FILES_MAXIMUM)
    throw inputInvalid('`files`', `a list of up to ${FILES_MAXIMUM} files`, files);
  if (typeof text !== 'string' || (text.trim() === '' && files.length === 0))
    throw inputInvalid('the message', 'a text that is not empty', text);
  if (text.length <= TEXT_MAXIMUM_BYTES && jsonBytes(text) - 2 <= TEXT_MAXIMUM_BYTES) return;
  throw new CadreError(
    'InputTooLarge',
    `The message has more than ${TEXT_MAXIMUM_BYTES} bytes as JSON. Send long texts in \`files\``,
  );
}
