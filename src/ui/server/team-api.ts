/** Answers the page's requests with a {@link CadreClient}. */
import { type Task, checkedTaskInput } from '../../activities/tasks/define-task';
import { jsonSchemaOf } from '../../activities/json-schema';
import type { FailedRow, HalfDoneRow } from '../../client/batch';
import { readRow } from '../../client/batch/read-row';
import { TemporalBreakers } from '../../client/breakers';
import { TemporalBudgets } from '../../client/budgets';
import type { CadreClient } from '../../client/cadre-client';
import { previewFork } from '../../client/fork';
import { isGone } from '../../client/queue';
import { rowLog } from '../../client/row-log';
import type { CadreStatus } from '../../client/status/cadre-status';
import { CadreError, inputInvalid } from '../../core/failures';
import { omitUndefined } from '../../core/omit-undefined';
import { isArtifactReference } from '../../core/stored';
import type { TaskInput } from '../../core/task/input';
import { storeFile } from '../../storage/files/store-file';
import { load } from '../../storage/stored-values';
import type {
  AnswerRequest,
  BreakerRequest,
  FeedItem,
  FeedRequest,
  ForkRequest,
  KnowledgeReport,
  PageApi,
  StartRequest,
  StoredValue,
  TaskFacts,
  TaskPage,
  TaskRequest,
  TasksRequest,
  TeamInfo,
} from '../api';
import { taskFeed } from './task-feed';
import { TaskSearch } from './task-search';

/** Values above this size are not sent to the page, in bytes of JSON. */
const VALUE_MAXIMUM_BYTES = 2 * 1024 * 1024;
/** Length of the beginning that the page gets instead. */
const BEGINNING_LENGTH = 20_000;
/** UTF-8 needs up to three bytes per UTF-16 code unit. One more byte completes a last surrogate pair. */
const BEGINNING_BYTES = 3 * BEGINNING_LENGTH + 1;
const FAILED_ROWS_SHOWN = 100;
const WAITING_MAXIMUM = 100;

/** Data for the page that the Temporal server does not have. */
export interface TeamOptions {
  readonly info: Pick<TeamInfo, 'version' | 'user'>;
  /** Rejects if the team cannot make a plan for the goal. */
  readonly checkGoal: (input: TaskInput) => Promise<void>;
  readonly tasks: readonly Task[];
  /** Returns the link to a workflow in Temporal's Web UI. */
  readonly webUi: (id: string) => string | undefined;
}

export class TeamApi implements PageApi {
  private readonly search: TaskSearch;

  constructor(
    private readonly client: CadreClient,
    private readonly options: TeamOptions,
  ) {
    this.search = new TaskSearch(client);
  }

  async team(): Promise<TeamInfo> {
    const forms = this.options.tasks.map((task) => ({
      name: task.name,
      description: task.description,
      input: jsonSchemaOf(task.input) ?? null,
    }));
    const plans = await this.options.checkGoal({ goal: 'any' }).then(
      () => true,
      () => false,
    );
    return { cadre: this.client.cadre, ...this.options.info, forms, plans };
  }

  inbox: PageApi['inbox'] = () => this.client.inbox();
  leader: PageApi['leader'] = () => this.client.leader.read();
  breakers: PageApi['breakers'] = () =>
    new TemporalBreakers(this.client.temporal, this.client.cadre).listRecorded();
  budgets: PageApi['budgets'] = ({ tasks }) =>
    new TemporalBudgets(this.client.temporal, this.client.cadre).latest(tasks);
  agents: PageApi['agents'] = () => this.client.agents.list();
  cost: PageApi['cost'] = ({ by }) => this.client.cost({ by });
  pauseSchedule: PageApi['pauseSchedule'] = ({ task, paused }) =>
    this.client.schedules[paused ? 'pause' : 'resume'](task);

  /** A page that was started outside the project has no tasks to compare with. */
  schedules(): ReturnType<PageApi['schedules']> {
    const { tasks } = this.options;
    return this.client.schedules.list(tasks.length === 0 ? undefined : tasks);
  }

  async knowledge(): Promise<KnowledgeReport> {
    const check = await this.client.knowledge.check();
    const knowledge = check.replicas.length === 0 ? null : await this.client.knowledge.read();
    return { knowledge, check };
  }

  /** The server still lists workers for a minute after their process has ended. */
  async status(): Promise<CadreStatus> {
    const status = await this.client.status();
    const { workers } = status;
    if (workers.kind === 'unread') return status;
    const alive = workers.value.workers.filter(({ identity }) => !isGone(identity));
    return { ...status, workers: { ...workers, value: { ...workers.value, workers: alive } } };
  }

  async waiting(): Promise<number> {
    let count = 0;
    for await (const _task of this.client.list({ needsAttention: true, limit: WAITING_MAXIMUM })) count += 1;
    return count;
  }

  tasks({ search = '', limit }: TasksRequest): Promise<TaskPage> {
    return this.search.find(search, limit);
  }

  async task({ id }: TaskRequest): Promise<TaskFacts> {
    const webUi = this.options.webUi(id);
    const batch = await (await this.client.openBatch(id))?.status();
    const family = await this.client.family(id);
    const isRow = (await readRow(this.client, id))?.hasTask === false;
    return { ...omitUndefined({ webUi, batch }), family, ...(isRow ? { row: true } : {}) };
  }

  async *feed({ id, after }: FeedRequest, signal: AbortSignal): AsyncGenerator<FeedItem> {
    const row = await rowLog(this.client, id);
    if (row?.length === 0) throw new CadreError('TaskNotFound', `The row ${id} has not started`);
    if (row === undefined) yield* taskFeed(this.client.task(id), after, signal);
    else {
      yield { kind: 'events', events: row };
      yield { kind: 'ended' };
    }
  }

  async halfDoneRows({ id }: TaskRequest): Promise<readonly HalfDoneRow[]> {
    return (await this.client.openBatch(id))?.halfDone() ?? [];
  }

  async failedRows({ id }: TaskRequest): Promise<readonly FailedRow[]> {
    const batch = await this.client.openBatch(id);
    return batch === undefined ? [] : batch.failed({ limit: FAILED_ROWS_SHOWN });
  }

  calls: PageApi['calls'] = ({ id, step }) => this.client.task(id).calls(step);
  question: PageApi['question'] = ({ id, step }) => this.client.task(id).question(step);

  async stored({ value }: Parameters<PageApi['stored']>[0]): Promise<StoredValue> {
    if (!isArtifactReference(value)) return { value: value.value };
    const { bytes } = value;
    const { artifacts } = this.client;
    if (bytes <= VALUE_MAXIMUM_BYTES) return { value: await load(artifacts, value) };
    const content = await (artifacts.preview?.(value, BEGINNING_BYTES) ?? artifacts.get(value));
    const text = Buffer.from(content.subarray(0, BEGINNING_BYTES)).toString('utf8');
    return { value: text.slice(0, BEGINNING_LENGTH), bytes };
  }

  upload: PageApi['upload'] = ({ name, type, base64 }) =>
    storeFile(this.client.artifacts, new File([Buffer.from(base64, 'base64')], name, { type }));

  async start({ task: name, goal = '', docs, input, budget }: StartRequest): Promise<TaskRequest> {
    const options = omitUndefined({ budget });
    if (name === undefined) {
      const given = { goal, ...omitUndefined({ docs }) };
      await this.options.checkGoal(given);
      const { id } = await this.client.start(given, options);
      return { id };
    }
    const task = this.options.tasks.find((one) => one.name === name);
    if (task === undefined) throw inputInvalid('the task', 'a task of the configuration', name);
    const checked = await checkedTaskInput(task, input);
    const { id } = await (task.workflow === undefined
      ? this.client.start(name, input, options)
      : this.client.startWorkflow(task.workflow, checked, { ...options, parse: false }));
    return { id };
  }

  answer({ id, step, answer, by, ...question }: AnswerRequest): Promise<void> {
    return this.client.task(id).answer(step, answer, { ...question, ...(by === '' ? {} : { by }) });
  }

  send: PageApi['send'] = ({ id, name, data }) => this.client.task(id).send(name, data);
  say: PageApi['say'] = ({ id, step, text }) => this.client.task(id).say(text, { step });
  resolve: PageApi['resolve'] = ({ id, step, how, note }) => this.client.task(id).resolve(step, how, note);

  async cancel({ id, undo }: Parameters<PageApi['cancel']>[0]): Promise<void> {
    const batch = await this.client.openBatch(id);
    await (batch?.cancel({ undo: undo === true }) ?? this.client.task(id).cancel());
  }

  async resume({ id, budget }: Parameters<PageApi['resume']>[0]): Promise<TaskRequest> {
    const resumed =
      budget === undefined ? await this.client.resumeSaga(id) : await this.client.task(id).resume({ budget });
    return { id: resumed.id };
  }

  forkPreview: PageApi['forkPreview'] = ({ id, number }) =>
    previewFork(this.client.temporal, this.client.task(id).log, { number });

  fork({ id, number, overrides }: ForkRequest): ReturnType<PageApi['fork']> {
    return this.client.fork(id, { at: { number }, overrides });
  }

  operate({ key, how, note }: BreakerRequest): ReturnType<PageApi['operate']> {
    return this.client.breakers.operate(key, how, { note });
  }
}
