import { randomUUID } from 'node:crypto';
import { type Budget, readBudget } from '../../../core/budget/budget';
import { type TaskScope, readScope } from '../../../core/task/task-scope';
import { type Cost, addCosts, totalCost } from '../../../core/budget/cost';
import { CadreError, inputInvalid, isCadreError } from '../../../core/errors/failures';
import { type StoredFile, isStoredFile } from '../../../core/values/stored-file';
import { jsonBytes } from '../../../core/values/json';
import { NEEDS_ATTENTION, validName } from '../../../core/naming/names';
import type { ThreadMessage } from '../../../core/thread/message';
import { threadIsBusy, threadKey, turnId } from '../../../core/thread/turn';
import { isTurn } from '../../../core/thread/turn-of-task';
import { storeFiles } from '../../../storage/store-file';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { readAhead } from '../../../util/read-ahead';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import { reportLostServer } from '../../../client/connection/lost-server';
import { warnOfOtherTeams } from '../../../client/other-teams';
import type { TaskHandle } from '../../../assembly/task-handle';
import type { TaskFiles } from '../../workspace/client/task-files';
import { readThreadFiles } from '../../workspace/client/thread-files';
import { dismissTurn } from './dismiss-turn';
import { repeatRefusal } from './dispatch-turn';
import { confirmDispatch, watchDispatch } from './watch-dispatch';
import { findLostTask } from './lost-task';
import { queueTurn } from './queue-turn';
import { type QueueState, type ThreadHead, ThreadQueue } from './thread-queue';
import { TurnHandle } from './turn-handle';
import { Attachments } from './attachments';
import { Conversation } from './conversation';
import { markUndoneCalls } from './mark-undone-calls';
import { checkExpiredUndo } from './check-expired-undo';
import { readEffects } from './turn-effects';
import { chooseReplacement, readRevisions } from './replacement';
import { type Sender, type ThreadCaller, checkAccess, checkSender } from './thread-access';
import { type ThreadClient, checkLimit, validId } from './thread-client';
import { Upload } from '../../../storage/copies/upload';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { SentText } from '../../../core/thread/records';
import { isDataPart } from '../../../core/thread/user-message';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { appendMessages } from './append-messages';
import { readImported } from './read-imported';
import type { AnswerIds } from '../../../storage/thread/answer-ids';
import { Titles } from '../../../storage/thread/titles';
import { readJobUsage } from './job-usage';
import { type JobState, listJobs, readJobs, readJobsQuickly } from './read-jobs';
import type { ThreadJob } from '../../../core/thread/job';

/**
 * Options of `client.thread`. The first message with an `owner` or a `tenant` sets it for the thread. All methods then throw
 * InputInvalid if this object names another. The other options apply to the messages that this object sends.
 */
export interface ThreadOptions extends TaskScope {
  /** Name of the agent that answers. Required only for `send`. */
  readonly agent?: string;
  /**
   * Limits for all turns of the thread together. `wallTime` and `depth` apply to each turn. Default: the budget
   * that a sender gave last, or no limit.
   */
  readonly budget?: Budget;
  /** The user to whom the thread belongs, for `client.threads`: any text of up to 1,000 characters. Default: none. */
  readonly owner?: string;
}

export interface ThreadSendOptions {
  /**
   * Id of the message, any text of up to 1,000 characters. A repeated id returns the first turn, even if the text
   * differs. Default: random.
   */
  readonly id?: string;
  /** Up to 20 images, PDFs or other files for the agent. An edit does not inherit the files of the replaced message. */
  readonly files?: readonly (Blob | StoredFile)[];
  /**
   * Id of a user's message. Its turn and all later ones leave the conversation, and the model reads which of their
   * calls had effects. `id` may be the same id. Throws InputInvalid if the conversation does not have the message, for
   * example because it was already replaced. Default: the message is appended.
   */
  readonly replaces?: string;
  /**
   * Undoes replaced turns before the new one starts: the last turn with `true`, and all of them, newest first, with
   * `'all'`, including those that an earlier edit has replaced from there on. If an undo needs a person or takes over two
   * minutes, the new turn starts meanwhile. Cancelling that turn does not stop the undo. Needs `replaces`. Default false.
   */
  readonly undo?: boolean | 'all';
}

/** A message from the chat handler. */
export interface Submission extends Pick<SentText, 'answers' | 'answerId'>, ThreadSendOptions {
  readonly text: string;
  /** Present if the message is refused while other turns than these and notices are unfinished. */
  readonly despite?: readonly string[];
  /** Present if the message is refused when this many already wait. */
  readonly waitingMaximum?: number;
  /** Present if a replacement is refused unless the newest turn is one of these. */
  readonly seen?: readonly string[];
  readonly ui?: SentText['ui'];
  /** Present if the claim accepts the message, without a wait for a worker. Receives NoWorker and outages. */
  readonly onDelay?: (error: unknown) => void;
  /** Tells a repeated request for a revision from a new one. Absent: they differ only while the turn is unfinished. */
  readonly request?: string | undefined;
  /** Present if the request has just found the thread idle. */
  readonly head?: ThreadHead | undefined;
}

/** The end of a thread at one moment. */
export interface ThreadSnapshot {
  /** Large answers lack their `ui.parts`. */
  readonly messages: readonly ThreadMessage[];
  /** The unfinished turns, oldest first. */
  readonly turns: readonly { readonly id: string; readonly sent: SentText | undefined }[];
}

/** Cost of the model calls of all ended turns and of the jobs, including summaries. */
export interface ThreadCost {
  readonly turns: number;
  readonly agents: readonly Cost[];
  readonly models: readonly Cost[];
  readonly total: Cost;
}

const TEXT_MAXIMUM_BYTES = 64 * 1024;
const FILES_MAXIMUM = 20;
/** Time in ms for which the chat handler waits to learn whether the agent can read a message's files. */
const FILE_CHECK_WAIT = 10_000;
const TITLE_MAXIMUM_LENGTH = 1000;

/** A conversation with an agent. Each message starts a turn, and turns run in order. */
export class Thread<Answer = string> {
  private readonly key: string;
  private readonly options: ThreadOptions;
  private readonly caller: ThreadCaller;
  private readonly queue: ThreadQueue;
  private readonly transcript: Transcript;
  private readonly conversation: Conversation;

  constructor(
    private readonly client: ThreadClient,
    readonly id: string,
    options: ThreadOptions,
  ) {
    refuseUnknownOptions('client.thread', options, {
      agent: true,
      budget: true,
      owner: true,
      context: true,
      tenant: true,
    });
    const { temporal, cadre, artifacts } = client;
    const { agent, budget, owner } = options;
    this.options = {
      ...(agent === undefined ? {} : { agent: validName('agent', agent) }),
      ...(budget === undefined ? {} : { budget: readBudget(budget) }),
      ...(owner === undefined ? {} : { owner: validId('`owner`', owner) }),
      ...readScope(options),
    };
    this.key = threadKey(temporal.options.namespace, cadre, validId("the thread's id", id));
    this.caller = { thread: id, owner, tenant: this.options.tenant };
    this.queue = new ThreadQueue(client, this.key);
    this.transcript = new Transcript(artifacts, this.key);
    this.conversation = new Conversation(artifacts, this.key);
  }

  /**
   * Sends a message of up to 64 KiB, and returns the handle of its turn. The result of the turn is the answer.
   * While the turn is queued, the methods of the handle wait for its start. Throws MessageRefused if the thread
   * has 100 unfinished turns, and NoWorker after 30 s without a worker. Throws InputTooLarge, and InputInvalid
   * also if the agent's model cannot read a file. If the turn must wait, its `result` has that error instead.
   */
  async send(text: string, options: ThreadSendOptions = {}): Promise<TaskHandle<Answer>> {
    refuseUnknownOptions('thread.send', options, { id: true, files: true, replaces: true, undo: true });
    const { id, files, replaces, undo } = options;
    return this.submit({ text, request: 'send', ...omitUndefined({ id, files, replaces, undo }) });
  }

  /**
   * Imports `UIMessage`s of the AI SDK, and skips those whose ids the thread already has. Calls no model and no tool,
   * and needs no worker. Waits until the thread has no unfinished turn. Tool results count as untrusted text unless
   * `trusted` is true. With `asNew`, the next turn calls the agent's `prompt` for each message of the user, and
   * `prepareStep` gets the tool calls as calls instead of text. If `prompt` throws, the model gets a note in its place.
   * The model reads no metadata, reasoning or sources, and an open call becomes the error "The tool did not finish."
   * Throws InputInvalid, also for a system message, and InputTooLarge above 10,000 messages or 64 MiB.
   */
  async append<
    // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- lets literals have further fields
    Message extends {
      readonly id: string;
      readonly role: string;
      readonly parts: readonly { readonly type: string }[];
    },
  >(
    messages: readonly Message[],
    options: { readonly trusted?: boolean; readonly asNew?: boolean } = {},
  ): Promise<{ readonly added: number }> {
    refuseUnknownOptions('thread.append', options, { trusted: true, asNew: true });
    const { trusted = false, asNew = false } = options;
    if (typeof trusted !== 'boolean') throw inputInvalid('`trusted`', 'true or false', trusted);
    if (typeof asNew !== 'boolean') throw inputInvalid('`asNew`', 'true or false', asNew);
    const imported = { ...this.caller, messages: readImported(messages), trusted, asNew };
    await this.checkAccess();
    const added = await appendMessages(this.client, this.queue, imported);
    return { added };
  }

  /**
   * Ends the running turn if it waits only for approvals or browser calls. Refuses them, keeps the turn's completed
   * calls, and calls no model. Returns false, and changes nothing, if there is no such turn. Throws NoWorker after
   * 30 s without a worker, or if the turn's worker runs a release without this method.
   * A turn is not dismissed after a pivot, or in the middle of a called task. Its unfinished agents save no memory or
   * knowledge, and the workspace loses the unmerged changes of delegates.
   */
  async dismiss(): Promise<boolean> {
    const [turn] = (await this.openQueue()).turns;
    if (turn === undefined) return false;
    const outcome = await dismissTurn(this.client.temporal, turn);
    if (outcome === 'workerTooOld')
      throw new CadreError(
        'NoWorker',
        `The worker of ${turn} is too old to dismiss it. Upgrade that worker, or answer or cancel the turn`,
      );
    if (outcome === 'noWorker')
      throw new CadreError(
        'NoWorker',
        `No worker answers for ${turn}; the dismissal may still take effect when a worker starts`,
      );
    return outcome === 'dismissed';
  }

  /**
   * Sets the title for `client.threads`: up to 1,000 characters. An empty text removes it. Earlier titles stay in the
   * store until the thread is deleted. Needs no worker.
   */
  async setTitle(title: string): Promise<void> {
    if (typeof title !== 'string' || title.length > TITLE_MAXIMUM_LENGTH)
      throw inputInvalid('the title', `a text of up to ${TITLE_MAXIMUM_LENGTH} characters`, title);
    await this.checkAccess();
    await this.queue.write(await this.queue.openAfterDeletion(), async ({ store, register }) => {
      await register(this.caller);
      await new Titles(store, this.key).write(title.trim());
    });
  }

  /** @internal */
  async submit({ head, ...given }: Submission): Promise<TurnHandle<Answer>> {
    const id = given.id === undefined ? randomUUID() : given.id;
    let handle = await this.trySubmit(given, id, head);
    while (handle === 'again') handle = await this.trySubmit(given, id);
    return handle;
  }

  /** Returns `again` if another sender or a deletion came in between. All writes are safe to repeat. */
  private async trySubmit(
    given: Submission,
    id: string,
    head?: ThreadHead,
  ): Promise<TurnHandle<Answer> | 'again'> {
    const { owner, agent, ...settings } = this.options;
    if (agent === undefined) throw inputInvalid('`agent` of `client.thread`', "an agent's name", agent);
    const { artifacts } = this.client;
    const upload = new Upload(artifacts);
    const made = await this.makeMessage({ ...given, id }, upload);
    const { despite, replaces } = given;
    const [{ owner: known, tenant }, queued] = head
      ? [head, head.queued]
      : await Promise.all([this.checkSender(), this.queue.openAfterDeletion(turnId(this.key, id))]);
    const { turn, message } =
      replaces === undefined
        ? { turn: turnId(this.key, id), message: made }
        : await chooseReplacement({ artifacts, key: this.key, queued }, { ...made, replaces });
    // A random id cannot repeat an earlier message.
    const isNew = given.id === undefined && replaces === undefined;
    const isOpen = isNew || readAhead(this.recordsOf(turn).isOpen());
    const { turns } = queued;
    const isOwn = known === owner && queued.last !== undefined;
    const isIdle = turns.length === 0;
    const hasFiles = message.files.length > 0;
    // Nothing refuses such a message, and the first write of a repeated one changes nothing.
    const isPlain = isOwn && isIdle && replaces === undefined && !hasFiles;
    const repeatsEndedTurn = !isPlain && !(await isOpen);
    if (repeatsEndedTurn) return this.repeatEnded(turn);
    // A repeated message may have its place already. Only the turns before it are then ahead.
    const isQueued = turns.includes(turn);
    const ahead = isQueued ? turns.slice(0, turns.indexOf(turn)) : turns;
    const notices = despite ? await this.filterNotices(ahead) : [];
    const isBlocking = (one: string): boolean => despite?.includes(one) === false && !notices.includes(one);
    if (!isQueued) {
      // The claim follows the same read of the queue, so no turn can come in between.
      if (given.seen && message.replaces !== undefined) await this.refuseUnseen(queued, given.seen);
      if (turns.some(isBlocking)) throw threadIsBusy();
      if (turns.length > (given.waitingMaximum ?? Infinity)) throw tooManyWait(turns.length - 1);
      await checkExpiredUndo(this.client, this.key, queued.ended, message);
    }
    const outcome = await queueTurn(this.client, this.queue, {
      request: { ...settings, ...omitUndefined({ tenant }), agent, turn },
      thread: this.id,
      owner,
      isOwn,
      upload,
      message,
      queued,
      isOpen,
      isRevision: id === replaces,
    });
    if (outcome === 'imported') return this.answerImported(given, id);
    if (outcome === 'ended') return this.repeatEnded(turn);
    if (outcome === 'again') return outcome;
    const handle = this.handleOf(turn, outcome.runId);
    handle.noticesAhead = notices.map((one) => this.handleOf(one));
    const checksFiles = hasFiles && isIdle && !message.undo;
    if (given.onDelay) {
      watchDispatch(this.client, turn, outcome, given.onDelay);
      // Without a worker, the reader of the answer gets this refusal later.
      if (checksFiles)
        await handle.accepted(AbortSignal.timeout(FILE_CHECK_WAIT)).catch((error: unknown) => {
          if (isCadreError(error) && error.type === 'InputInvalid') throw error;
          given.onDelay?.(error);
        });
      return handle;
    }
    await confirmDispatch(this.client.temporal, outcome);
    if (checksFiles) await handle.accepted();
    return handle;
  }

  private async repeatEnded(turn: string): Promise<TurnHandle<Answer>> {
    await repeatRefusal(this.recordsOf(turn));
    return this.handleOf(turn);
  }

  private async refuseUnseen(queued: QueueState, seen: readonly string[]): Promise<void> {
    const newest = queued.turns.at(-1) ?? (await this.conversation.messages(queued, 1))[0]?.id;
    if (newest === undefined || seen.includes(newest)) return;
    throw new CadreError('InputInvalid', 'The message would replace turns that its sender has not seen', {
      details: { field: 'seen' },
    });
  }

  /** Answers a message that an import has left unanswered at the end of the thread. Throws InputInvalid for others. */
  private async answerImported(given: Submission, id: string): Promise<TurnHandle<Answer> | 'again'> {
    if (given.replaces === undefined) {
      const [last] = await this.messages({ limit: 1 });
      if (last?.id === id && last.role === 'user') return this.trySubmit({ ...given, replaces: id }, id);
      const revision = turnId(this.key, id, 1);
      if (await this.recordsOf(revision).message.read()) return this.handleOf(revision);
    }
    throw new CadreError(
      'InputInvalid',
      `The message ${JSON.stringify(id)} was imported. Use a new \`id\`, or name it in \`replaces\` to answer it again`,
      { details: { field: 'replaces' } },
    );
  }

  /**
   * Returns the last `limit` messages (default: all), oldest first. An unfinished turn has only the user's
   * messages. With `ui`, messages also have their reasoning, sources, data parts and metadata. Needs no worker.
   */
  async messages(options: { readonly limit?: number; readonly ui?: boolean } = {}): Promise<ThreadMessage[]> {
    refuseUnknownOptions('thread.messages', options, { limit: true, ui: true });
    const { limit = Infinity } = options;
    checkLimit(limit);
    const queued = await this.openQueue();
    const stored = await this.conversation.messages(queued, limit);
    await warnOfOtherTeams(this.client, 'threads', stored.length === 0 && queued.last === undefined);
    const messages = options.ui
      ? await this.conversation.withShownParts(stored)
      : stored.map(({ ui: _ui, ...message }) => message);
    return markUndoneCalls(this.client, this.transcript, queued.ended, messages);
  }

  /** @internal Repairs the thread, and returns its unfinished turns and at least the last `limit` messages. */
  async open(limit: number): Promise<ThreadSnapshot> {
    checkLimit(limit);
    const queued = await this.queue.open();
    const [stored, turns] = await Promise.all([
      this.conversation.messages(queued, limit + 2 * queued.turns.length),
      Promise.all(queued.turns.map(async (id) => ({ id, sent: await this.recordsOf(id).message.read() }))),
    ]);
    for (const { id, sent } of turns) this.answerIds.remember(id, sent?.answerId);
    for (const { id, turn, role } of stored) if (role === 'assistant') this.answerIds.remember(turn, id);
    return {
      messages: await markUndoneCalls(this.client, this.transcript, queued.ended, stored),
      // A turn may have ended between the two reads.
      turns: turns.filter(({ id }) => !stored.some(({ role, turn }) => role === 'assistant' && turn === id)),
    };
  }

  /** @internal Returns up to `limit` messages before the one with the id `before`. Throws InputInvalid. */
  async readBefore(before: string, limit: number): Promise<ThreadMessage[]> {
    checkLimit(limit);
    validId('`before`', before);
    const queued = await this.queue.open();
    const stored = await this.conversation.messagesBefore(queued, before, limit);
    return markUndoneCalls(this.client, this.transcript, queued.ended, stored);
  }

  /** @internal */
  withShownParts(messages: readonly ThreadMessage[]): Promise<ThreadMessage[]> {
    return this.conversation.withShownParts(messages);
  }

  /** Returns the handles of the unfinished turns, the running one first. Needs no worker. */
  async openTurns(): Promise<TaskHandle<Answer>[]> {
    return (await this.openQueue()).turns.map((turn) => this.handleOf(turn));
  }

  /**
   * Returns the changes in the latest version of the workspace. It includes the work so far of an unfinished turn, but
   * not that of a failed one. Needs no worker. Throws FolderNotFound if no turn has used a workspace, and ArtifactMissing.
   */
  async files(): Promise<TaskFiles> {
    const { turns, ended, last } = await this.openQueue();
    const [running] = turns;
    const state = await this.transcript.state(ended);
    return readThreadFiles(this.client, this.transcript, { id: this.id, state, running }, (draft) =>
      this.queue.write({ last }, ({ store }) => new Transcript(store, this.key).addAppliedDraft(draft)),
    );
  }

  /** Returns the background jobs of the thread, oldest first. Needs no worker. */
  async jobs(): Promise<ThreadJob[]> {
    const states = await listJobs(this.client, this.queue, readJobs);
    await this.checkAccess();
    return states.map(({ job }) => job);
  }

  /** @internal Like {@link jobs}, but takes the status of ended jobs from the store. */
  checkJobs(): Promise<JobState[]> {
    return listJobs(this.client, this.queue, readJobsQuickly);
  }

  /** Returns the cost of all ended turns and of the jobs. Needs no worker. */
  async cost(): Promise<ThreadCost> {
    const { ended, usage } = await this.transcript.state((await this.openQueue()).ended);
    const used = [usage, ...(await readJobUsage(this.client, this.key))];
    const all = used.map((one) => ({ task: '', day: '', usage: new Map(Object.entries(one)) }));
    const models = addCosts(all, 'model');
    return { turns: ended, agents: addCosts(all, 'agent'), models, total: totalCost(models) };
  }

  /** @internal */
  get answerIds(): AnswerIds {
    return this.queue.answerIds;
  }

  /** @internal */
  get attachments(): Attachments {
    return new Attachments(this.client.artifacts, this.key, this.queue);
  }

  /** @internal Throws InputInvalid if the thread belongs to others. Other internal methods leave this check to their caller. */
  async checkAccess(): Promise<void> {
    await checkAccess(this.client, this.key, this.caller);
  }

  /** @internal Like {@link checkAccess}, for a message. */
  checkSender(): Promise<Sender> {
    return checkSender(this.client, this.key, this.caller);
  }

  /** The check comes last, because a sender stores the owner and the tenant before its message. */
  private async openQueue(): Promise<QueueState> {
    const queued = await this.queue.open();
    await this.checkAccess();
    return queued;
  }

  /** @internal Returns the queue, unless it has a turn or may need a repair. Changes nothing. */
  async readIdleQueue(): Promise<QueueState | undefined> {
    const queued = await this.queue.read();
    return queued.turns.length > 0 || queued.isHeld || queued.last?.imported ? undefined : queued;
  }

  /** @internal Returns undefined unless `id` names a turn of this thread. */
  async findTurn(id: string): Promise<TaskHandle<Answer> | undefined> {
    return isTurn(id) && (await this.transcript.hasTurn(id)) ? this.handleOf(id) : undefined;
  }

  /** @internal Returns the turn of a message that the thread has accepted. `request` names an edit or a retry of it. */
  async findAccepted(id: string, request: string | undefined): Promise<TurnHandle<Answer> | undefined> {
    const revisions = await readRevisions(this.client.artifacts, this.key, id);
    const { turn } =
      revisions.find(({ message }) => (request ? message.request === request : !message.imported)) ?? {};
    if (turn === undefined) return undefined;
    // The record of a message is written before its place in the queue is claimed.
    if (!(await this.queue.open()).turns.includes(turn) && (await this.recordsOf(turn).isOpen()))
      return undefined;
    const start = await this.recordsOf(turn).start.read();
    return start?.kind === 'withdrawn' && start.refusal?.type === 'MessageRefused'
      ? undefined
      : this.handleOf(turn);
  }

  /** @internal Returns true if no message was ever queued or imported. */
  async isEmpty(): Promise<boolean> {
    return ((await this.queue.claims.readFirst()) ?? (await this.transcript.entry(1).read())) === undefined;
  }

  /** @internal Cancels the `named` turns if they are unfinished. Default: all, except those of notices that still wait. */
  async stop(named?: readonly string[]): Promise<void> {
    const { turns } = await this.queue.open();
    const spared = named
      ? turns.filter((turn) => !named.includes(turn))
      : await this.filterNotices(turns.slice(1));
    for (const turn of turns.toReversed()) if (!spared.includes(turn)) await this.handleOf(turn).cancel();
    for (const turn of named ?? []) if (!turns.includes(turn)) await this.cancelLost(turn);
  }

  /** Cancels a turn of this thread that a restore of the store has removed from the queue. */
  private async cancelLost(turn: string): Promise<void> {
    const lost = isTurn(turn)
      ? await findLostTask(this.client.temporal, this.recordsOf(turn), turn)
      : undefined;
    if (lost?.isRunning && lost.key === this.key) await this.handleOf(turn).cancel();
  }

  /** @internal Returns the running turn if it waits for a person. */
  async findWaitingTurn(): Promise<TaskHandle<Answer> | undefined> {
    const [turn] = await this.openTurns();
    const task =
      turn && (await this.client.temporal.workflow.getHandle(turn.id).describe().catch(unlessNotFound));
    return task?.memo?.[NEEDS_ATTENTION] ? turn : undefined;
  }

  /** @internal Returns true if `turn` has begun, and no message or import has followed its own. Usually one round trip. */
  async endsWithMessageOf(turn: string): Promise<boolean> {
    if (!isTurn(turn)) return false;
    const { start, said } = this.recordsOf(turn);
    const [last, begun, texts] = await Promise.all([
      this.queue.claims.readLast(),
      start.read(),
      said.accepted(),
    ]);
    return last?.items.at(-1)?.turn === turn && begun?.kind === 'started' && texts.length === 0;
  }

  /** @internal Returns the ids of the tool calls that an unfinished turn has undone so far. */
  async readUndoneCalls(turn: string): Promise<readonly string[]> {
    return (await readEffects(this.client, turn, [], false))?.undoneCalls ?? [];
  }

  /** Throws InputInvalid and InputTooLarge. */
  private async makeMessage(given: Submission & { readonly id: string }, upload: Upload): Promise<SentText> {
    const { id, text, files = [], replaces, undo = false, request, ui, answers, answerId } = given;
    validId("the message's `id`", id);
    if (replaces !== undefined) validId('`replaces`', replaces);
    if (answerId !== undefined && (validId('`answerId`', answerId) === id || isTurn(answerId)))
      throw inputInvalid('`answerId`', "neither the id of the user's message nor that of a turn", answerId);
    if ((typeof undo !== 'boolean' && undo !== 'all') || (undo && replaces === undefined))
      throw inputInvalid('`undo`', "false, or true or 'all' together with `replaces`", undo);
    checkMessage(text, files, ui);
    const stored = ((await storeFiles(upload, files)) as unknown[]).map((file, index) => {
      if (isStoredFile(file)) return file;
      throw inputInvalid(`\`files[${index}]\``, 'a File, a Blob or a stored file', file);
    });
    const replacing =
      replaces === undefined ? {} : omitUndefined({ replaces, undo: undo || undefined, request });
    return {
      id,
      text,
      files: stored,
      thread: this.id,
      at: Date.now(),
      ...replacing,
      ...omitUndefined({ ui, answers, answerId, owner: this.options.owner }),
    };
  }

  /** @internal Returns the notice that has started a turn, also an unfinished one. */
  async readNotice(turn: string): Promise<SentText['notice']> {
    return (await this.recordsOf(turn).message.read())?.notice;
  }

  /** @internal Returns the turns of the last claim, which may have ended since. */
  async readQueuedTurns(): Promise<string[]> {
    return ((await this.queue.claims.readLast())?.items ?? []).map(({ turn }) => turn);
  }

  private async filterNotices(turns: readonly string[]): Promise<string[]> {
    const notices = await Promise.all(turns.map((turn) => this.readNotice(turn)));
    return turns.filter((_, index) => notices[index]);
  }

  private recordsOf(turn: string): TurnRecords {
    return new TurnRecords(this.client.artifacts, turn);
  }

  /** @internal `turn` must be a turn of this thread. */
  handleOf(turn: string, runId?: string): TurnHandle<Answer> {
    return new TurnHandle(this.client.temporal, this.client.artifacts, this.queue, turn, runId);
  }
}

reportLostServer(Thread);

function tooManyWait(count: number): CadreError {
  const message = `${count} messages are waiting already. Wait for their answers, or stop them`;
  return new CadreError('MessageRefused', message, { details: { field: 'waiting' } });
}

function checkMessage(text: unknown, files: unknown, ui: SentText['ui']): void {
  if (!Array.isArray(files) || files.length > FILES_MAXIMUM)
    throw inputInvalid('`files`', `a list of up to ${FILES_MAXIMUM} files`, files);
  const needsText = files.length === 0 && !ui?.parts?.some(isDataPart);
  if (typeof text !== 'string' || (needsText && text.trim() === ''))
    throw inputInvalid('the message', 'a text that is not empty', text);
  if (text.length <= TEXT_MAXIMUM_BYTES && jsonBytes(text) - 2 <= TEXT_MAXIMUM_BYTES) return;
  throw new CadreError(
    'InputTooLarge',
    `The message has more than ${TEXT_MAXIMUM_BYTES} bytes as JSON. Send long texts in \`files\``,
  );
}
