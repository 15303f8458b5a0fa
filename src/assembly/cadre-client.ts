import { randomBytes } from 'node:crypto';
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { CadreError, inputInvalid, isCadreError } from '../core/errors/failures';
import { checkEncoding } from '../util/files/decode-text';
import {
  BUILT_IN_WORKFLOWS,
  DEFAULT_CADRE,
  SAGA_WORKFLOW,
  TASK_WORKFLOW,
  taskQueue,
  validName,
  validTaskId,
} from '../core/naming/names';
import type { CostKey } from '../core/budget/cost';
import type { LockState } from '../core/saga/lock';
import { oneLine } from '../core/text/one-line';
import { type SagaInput, parseSagaInput } from '../core/saga/saga-input';
import { type TaskTitle, ID_STYLES, ID_SUFFIX_LENGTH, newTaskId } from '../core/naming/task-id';
import { type TaskInput, makeGoal, parseTaskInput } from '../core/task/input';
import type { InputOfTask, ResultOfTask, TypedTask } from '../core/team/typed-task';
import type { ArtifactStore } from '../storage/artifact-store';
import { encryptArtifacts } from '../storage/encryption/encrypt-artifacts';
import { EXTENSION_FIELDS, type TemporalExtensions, extensionsIn } from '../storage/temporal-extensions';
import { extendClient, keyringOf } from '../client/extensions/extend-client';
import { type IndexEntry, addToIndex } from '../storage/task-index';
import { storeFiles } from '../storage/store-file';
import { openArtifacts } from '../storage/open-artifacts';
import { type BatchHandle, type BatchOptions, openBatch, startBatch } from '../features/batch/client';
import {
  type ConnectionFlags,
  connect,
  resolveConnection,
  withConnectionPlugins,
} from '../client/connection/connection';
import { type CadreCost, type CostOptions, readCost } from '../client/budget/cadre-cost';
import type * as deleting from '../features/deletion/client/delete';
import type * as previewing from '../features/undo/client/selection/narrow-preview';
import type * as undoing from '../features/undo/client/selection/undo-selection';
import type { PreviewWithEffects } from '../features/undo/core/selection-undo';
import type * as bulk from '../features/bulk/client/bulk';
import type { BulkPreview, BulkReport } from '../features/bulk/core/bulk';
import type { TaskSelection } from '../core/task/selection';
import type * as erasing from '../features/deletion/client/erase';
import type { EraseOptions, Erasure } from '../features/deletion/client/erasure';
import type * as pruning from '../features/deletion/client/prune';
import type { DeleteOptions, Deletion, PruneOptions, PruneReport } from '../features/deletion/client/report';
import type * as evaluating from '../features/evaluation/client/evaluate';
import type { EvaluationOptions } from '../features/evaluation/client/evaluation-options';
import type * as evaluations from '../features/evaluation/client/read-evaluation';
import type { Rehearsal, RehearsalOptions } from '../features/rehearsal/client/rehearsal';
import type * as rehearsing from '../features/rehearsal/worker/rehearse';
import { reportLostServer } from '../client/connection/lost-server';
import { TemporalLocks } from '../client/saga/locks';
import { type SweepReport, resumeExecution, sweepExecutions } from '../client/task/resume';
import { listBlockingTasks } from '../features/queue/client/holders';
import { type InboxItem, readBlockingItem, readInbox } from '../client/task/inbox';
import type { QuestionCard, SeenCard } from '../core/cards/card';
import { type CardAnswerOptions, answerCard, readAllCards, readExistingWaits } from './answer-card';
import { type ListOptions, type TaskSummary, listTasks } from '../client/task/list-tasks';
import { type SelectionSource, listSelected } from '../client/listing/select-tasks';
import { SELECTION_FIELDS, isEmptySelection } from '../core/task/selection';
import type { TaskLabels } from '../core/task/labels';
import { readRowLabels } from '../features/batch/client/row-labels';
import { type TaskLineage, readLineage } from '../client/task/task-lineage';
import { type ForkOptions, type Forked, forkTask } from '../client/task/fork';
import { type Exported, exportLines, serverSource } from '../client/event-log/history-export';
import { type FleetCut, readFleetAt } from '../client/deployment/fleet';
import { Workers } from '../client/deployment/workers';
import { type CadreStatus, type StatusOptions, readStatus, watchStatus } from '../client/status/cadre-status';
import { TaskHandle } from './task-handle';
import { Thread, type ThreadOptions } from '../features/thread/client/thread';
import type { TaskLog } from '../client/event-log/task-log';
import { methodGroup } from './method-group';
import { Agents } from '../client/crdt/replicas';
import { TemporalBreakers } from '../client/breaker/breakers';
import { TemporalBudgets } from '../client/budget/budgets';
import { Leader } from '../client/election/leader';
import { Schedules } from '../client/schedules';
import { SharedKnowledge } from '../client/crdt/shared-knowledge';
import { type Budget, type ParentTask, readBudget, readParent } from '../core/budget/budget';
import { isRecord } from '../core/values/json';
import { findDates } from '../core/task/input-dates';
import { withSettings } from '../core/task/workflow-settings';
import { refuseUnknownOptions } from '../core/errors/ignored-options';
import { warnOfIgnored } from '../util/warn-of-options';
import { omitUndefined } from '../core/values/omit-undefined';
import { type TaskScope, fairnessOf, readScope, scopeOf } from '../core/task/task-scope';
import { startTaskWorkflow } from '../client/task/start-workflow';
import { type ListedThread, listThreads } from '../features/thread/client/list-threads';
import { Upload } from '../storage/copies/upload';
import { warnOfOtherTeams } from '../client/other-teams';
import { type AdoptOptions, type Adoption, adopt } from '../client/team-record/adopt';
import { TeamGuard } from '../client/team-record/team-guard';
import { UserKnowledge } from '../client/crdt/user-knowledge';
import { TenantKnowledge } from '../client/crdt/tenant-knowledge';
import {
  type KnowledgeMigration,
  type MigrateOptions,
  listUnmigrated,
  migrateKnowledge,
} from '../client/crdt/migrate-knowledge';

export interface CadreClientOptions extends ConnectionFlags, TemporalExtensions {
  /** Name of the cadre. Default `cadre`. */
  readonly cadre?: string;
  /**
   * The start of generated task ids, before 16 random hex digits. `name`: the task's name. `opaque`: `task`. `slug`: words
   * of the goal or the input, which then reach traces and idempotency keys. Default `name`, or `opaque` with encryption.
   */
  readonly ids?: 'name' | 'slug' | 'opaque';
  /**
   * Artifact store. Must be the same as the workers' store. Default: the store in `CADRE_ARTIFACTS`,
   * otherwise files in the data folder.
   */
  readonly artifacts?: ArtifactStore;
  /** @internal True: do not check the team's record. */
  readonly ignoresRecord?: boolean;
}

/** Options for starting a task. */
export interface StartOptions extends TaskScope {
  /** Id of the task. Default: the task's name and 16 random hex digits. */
  readonly id?: string;
  /**
   * For worker versioning. True: the running task moves to each new current version, whose code must be able
   * to replay the task's history. Default: the task stays on the version on which it started.
   */
  readonly upgrade?: boolean;
  /** Budget of the task and its children. Its limits replace the same limits in the input. Default: no limit. */
  readonly budget?: Budget;
  /** The task that starts this one: an agent's `context.parent`. This task inherits its budget, context and tenant. */
  readonly parent?: ParentTask;
}

/** Options for starting your own workflow. */
export interface StartWorkflowOptions extends StartOptions {
  /** False: the workflow gets the input unchanged. Default: the schema of the workflow's task parses it. */
  readonly parse?: boolean;
  /** @internal Name of the workflow's task, for selections. */
  readonly task?: string;
}

const MEMO_GOAL_MAXIMUM_LENGTH = 200;

/** Starts and watches the tasks and sagas of one cadre. */
export class CadreClient {
  /** The Temporal client, with the converters, interceptors, plugins and encryption of the options. */
  readonly temporal: Client;
  readonly cadre: string;
  private readonly ids: NonNullable<CadreClientOptions['ids']>;
  readonly artifacts: ArtifactStore;
  private readonly guard: TeamGuard | undefined;
  /** The leader of the cadre. */
  readonly leader: Pick<Leader, 'read' | 'watch' | 'resign'>;
  /** The circuit breakers that all workers share. */
  readonly breakers: Pick<TemporalBreakers, 'list' | 'read' | 'watch' | 'operate'>;
  /** Limits and usage of the budgets. */
  readonly budgets: Pick<TemporalBudgets, 'list' | 'read'>;
  /** The agents that remember tasks. */
  readonly agents: Pick<Agents, 'list' | 'read' | 'decisions' | 'leave'>;
  /** The knowledge that the agents share. */
  readonly knowledge: Pick<SharedKnowledge, 'read' | 'watch' | 'check' | 'exchange' | 'clear'> & {
    /** Returns the knowledge of the user whose `id` tasks have in this `field` of their context. Throws InputInvalid. */
    per(
      field: string,
      id: string | number,
      options?: { readonly tenant?: string | undefined },
    ): UserKnowledge;
    /** Returns the knowledge of a tenant. Throws InputInvalid. */
    tenant(name: string): TenantKnowledge;
    /** Returns the names with entries from before each tenant had its own knowledge, about which no person has decided. */
    listUnmigrated(): Promise<string[]>;
    /**
     * Copies the team's entries under `name` to the tenants `to`, and continues the tasks that wait for that name. Safe to
     * repeat. Throws InputInvalid, also while earlier tasks of these tenants run, ConfigInvalid and KnowledgeFull.
     */
    migrate(name: string, options: MigrateOptions): Promise<KnowledgeMigration>;
  };
  /** The schedules that start tasks. */
  readonly schedules: Pick<Schedules, 'list' | 'apply' | 'pause' | 'resume'>;
  /** Deploys versions of the workers, and checks which of them can stop. */
  readonly workers: Pick<Workers, 'deploy' | 'check'>;

  /** Uses a Temporal client. The caller must close it. */
  constructor(client: Client, options: Omit<CadreClientOptions, keyof ConnectionFlags> = {}) {
    refuseUnknownOptions('CadreClient', options, {
      cadre: true,
      ids: true,
      artifacts: true,
      ignoresRecord: true,
      ...EXTENSION_FIELDS,
    });
    const cadre = validName('cadre', options.cadre ?? DEFAULT_CADRE);
    this.cadre = cadre;
    const extended = extendClient(client, options, cadre);
    this.guard = options.ignoresRecord ? undefined : TeamGuard.of(extended, cadre);
    const temporal = this.guard?.client ?? extended;
    const keyring = keyringOf(temporal);
    this.temporal = temporal;
    this.ids = options.ids ?? (keyring === undefined ? 'name' : 'opaque');
    if (!ID_STYLES.includes(this.ids)) throw inputInvalid('`ids`', "'name', 'slug' or 'opaque'", this.ids);
    const artifacts = encryptArtifacts(options.artifacts ?? openArtifacts(), keyring);
    this.artifacts = this.guard?.guardStore(artifacts) ?? artifacts;
    this.leader = methodGroup(new Leader(temporal, cadre), 'read', 'watch', 'resign');
    this.breakers = methodGroup(new TemporalBreakers(temporal, cadre), 'list', 'read', 'watch', 'operate');
    this.budgets = methodGroup(new TemporalBudgets(temporal, cadre, this.artifacts), 'list', 'read');
    this.agents = methodGroup(new Agents(temporal, cadre), 'list', 'read', 'decisions', 'leave');
    const shared = methodGroup(
      new SharedKnowledge(temporal, cadre),
      'read',
      'watch',
      'check',
      'exchange',
      'clear',
    );
    const per: CadreClient['knowledge']['per'] = (field, id, given = {}) => {
      if (!isRecord(given) || Object.keys(given).some((option) => option !== 'tenant'))
        throw inputInvalid('the options of `knowledge.per`', '{ tenant }', given);
      const { namespace } = temporal.options;
      const user = new UserKnowledge(this.artifacts, { namespace, cadre, tenant: given.tenant, field, id });
      user.onResult = (isEmpty) => warnOfOtherTeams(this, 'memories', isEmpty);
      user.beforeDelete = async () => this.guard?.checkDeletion();
      return user;
    };
    const tenant = (name: string): TenantKnowledge => {
      const knowledge = new TenantKnowledge(
        this.artifacts,
        { namespace: temporal.options.namespace, cadre },
        name,
      );
      knowledge.beforeDelete = async () => this.guard?.checkDeletion();
      return knowledge;
    };
    this.knowledge = Object.assign(shared, {
      per,
      tenant,
      listUnmigrated: () => listUnmigrated(this),
      migrate: (name: string, given: MigrateOptions) => migrateKnowledge(this, name, given),
    });
    this.schedules = new Schedules(temporal, cadre);
    this.workers = new Workers(temporal, cadre);
  }

  /**
   * Connects with `options`, `TEMPORAL_*` variables or `temporal.toml`. Close the client after use. Throws
   * ServerUnreachable, ConfigInvalid.
   *
   * @example
   * const client = await CadreClient.connect({ cadre: 'travel' });
   * const task = await client.start<typeof trip>('trip', { city: 'Oslo' });
   * console.log(await task.result());
   * await client.close();
   */
  static async connect(options: CadreClientOptions = {}): Promise<CadreClient> {
    const { cadre, ids, artifacts, ignoresRecord } = options;
    refuseUnknownOptions('CadreClient.connect', options, {
      address: true,
      namespace: true,
      profile: true,
      cadre: true,
      ids: true,
      artifacts: true,
      ignoresRecord: true,
      ...EXTENSION_FIELDS,
    });
    const extensions = extensionsIn(options);
    const client = await connect(withConnectionPlugins(resolveConnection(options), extensions));
    try {
      return new CadreClient(client, {
        ...extensions,
        ...omitUndefined({ cadre, ids, artifacts, ignoresRecord }),
      });
    } catch (error) {
      await client.connection.close();
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.temporal.connection.close();
  }

  /**
   * Starts a task from the configuration by its name:
   * `client.start<typeof article>('article', { topic: 'tides' })`. The types only need
   * `import type { article }`. The task fails with InputInvalid if the name is unknown or the input is wrong.
   */
  start<Task extends TypedTask>(
    task: Task['name'],
    input: InputOfTask<Task>,
    options: StartOptions,
  ): Promise<TaskHandle<ResultOfTask<Task>>>;
  /**
   * Starts a task from a goal or a plan. Throws these errors before anything starts:
   * InputInvalid, InputTooLarge, GoalEmpty, PlanInvalid, TaskExists.
   */
  start(input: TaskInput, options?: StartOptions): Promise<TaskHandle>;
  // The first overload requires `options`. Otherwise it would take `start(input, options)` if `input` has the type `any`.
  /**
   * Starts a task from the configuration by its name, with or without options. The task fails with InputInvalid if
   * the name is unknown or the input is wrong.
   */
  start<Task extends TypedTask>(
    task: Task['name'],
    input: InputOfTask<Task>,
    options?: StartOptions,
  ): Promise<TaskHandle<ResultOfTask<Task>>>;
  async start<Result>(
    task: TaskInput | string,
    given?: unknown,
    options?: StartOptions,
  ): Promise<TaskHandle<Result>> {
    const named = typeof task === 'string';
    const upload = new Upload(this.artifacts);
    const stored = await storeFiles(upload, named ? given : task);
    const input = parseTaskInput(
      named ? { goal: makeGoal(task, stored), generatedGoal: true, task, input: stored } : stored,
    );
    checkEncoding('InputInvalid', '`encoding`', input.encoding);
    if (input.task !== undefined || input.plan !== undefined)
      warnOfIgnored(
        'client.start',
        input,
        ['docs'],
        'only a planner reads it, so pass the folder in the input of a step',
      );
    const start = (named ? options : (given as StartOptions | undefined)) ?? {};
    const first = { ...input, ...readStartSettings(start, input.budget) };
    return this.begin(TASK_WORKFLOW, { name: input.task, goal: input.goal }, [first], start, first, upload);
  }

  /**
   * Starts a saga: steps that either all complete or are undone. A saga needs no leader. Throws these errors
   * before anything starts: InputInvalid, InputTooLarge, PlanInvalid, TaskExists.
   */
  async startSaga(input: SagaInput, options: StartOptions = {}): Promise<TaskHandle> {
    const upload = new Upload(this.artifacts);
    const checked = parseSagaInput(await storeFiles(upload, input));
    const first = { ...checked, ...readStartSettings(options, checked.budget) };
    // The name of a saga is free text, and may contain input.
    return this.begin(SAGA_WORKFLOW, { name: 'saga', goal: checked.name }, [first], options, first, upload);
  }

  /**
   * Starts your own workflow as a task. `workflow` is its type, which is the name of the exported function.
   * The task waits until a worker with this workflow runs. Throws InputInvalid and TaskExists before anything
   * starts.
   */
  async startWorkflow<Task extends TypedTask>(
    workflow: string,
    given: InputOfTask<Task>,
    { parse = true, task, ...options }: StartWorkflowOptions = {},
  ): Promise<TaskHandle<ResultOfTask<Task>>> {
    const upload = new Upload(this.artifacts);
    const input = await storeFiles(upload, given);
    const settings = readStartSettings(options);
    const dates = parse ? [] : findDates(workflow, given, true);
    const args = BUILT_IN_WORKFLOWS.includes(workflow)
      ? [isRecord(input) ? { ...input, ...settings } : input]
      : withSettings([input], {
          ...settings,
          ...(parse ? { unparsed: true } : {}),
          ...(dates.length === 0 ? {} : { dates }),
        });
    return this.begin(
      workflow,
      { name: task ?? workflow, goal: makeGoal(workflow, input) },
      args,
      options,
      settings,
      upload,
      task === undefined ? {} : { task },
    );
  }

  private async begin<Result>(
    type: string,
    title: TaskTitle,
    args: unknown[],
    options: StartOptions,
    settings: StartSettings,
    upload: Upload,
    labels?: TaskLabels,
  ): Promise<TaskHandle<Result>> {
    refuseUnknownOptions("a task's start", options, {
      id: true,
      upgrade: true,
      budget: true,
      parent: true,
      context: true,
      tenant: true,
    });
    const { id: given, upgrade = false } = options;
    const suffix = randomBytes(ID_SUFFIX_LENGTH / 2).toString('hex');
    const id = validTaskId(given ?? newTaskId(title, suffix, this.ids));
    const goal = oneLine(title.goal, MEMO_GOAL_MAXIMUM_LENGTH);
    const parent = (settings.parent ??
      (isRecord(args[0]) && type === TASK_WORKFLOW ? args[0]['parent'] : undefined)) as
      | ParentTask
      | undefined;
    if (parent) await this.addToIndexOf(parent.task, { kind: 'child', id });
    await upload.commit({ namespace: this.temporal.options.namespace, cadre: this.cadre, id });
    try {
      const handle = await startTaskWorkflow(
        this.temporal,
        type,
        {
          workflowId: id,
          taskQueue: taskQueue(this.cadre),
          args,
          memo: { goal },
          staticSummary: goal,
          ...fairnessOf(scopeOf(settings, settings.parent)),
          ...(upgrade ? { versioningOverride: 'AUTO_UPGRADE' } : {}),
        },
        labels,
      );
      await upload.markStarted();
      const run = handle.firstExecutionRunId;
      // An error would make the caller start the task again. Without the run, a deletion reports the child as kept.
      if (parent) await this.addToIndexOf(parent.task, { kind: 'child', id, run }).catch(() => undefined);
      return new TaskHandle(this.temporal, this.artifacts, id, handle.firstExecutionRunId);
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
      throw new CadreError('TaskExists', `A task "${id}" already exists`, { cause: error });
    }
  }

  private addToIndexOf(id: string, entry: IndexEntry): Promise<void> {
    const { namespace } = this.temporal.options;
    return addToIndex(this.artifacts, { namespace, cadre: this.cadre, id }, entry);
  }

  /**
   * Runs a task for each row of a list. The handle is an async iterable of the results. Throws, before anything starts:
   * InputInvalid, InputTooLarge, TaskExists.
   */
  async batch(options: BatchOptions): Promise<BatchHandle> {
    return startBatch(this, options);
  }

  /** Returns the batch `id`, or undefined if there is none. Needs no worker. */
  openBatch(id: string): Promise<BatchHandle | undefined> {
    return openBatch(this, id);
  }

  /**
   * Runs a task for each row, and scores the results. The task never gets the field `expected`. Check `passed` of the
   * result. Throws like {@link batch}, TaskNotFound for `compare`, and the cause if the batch stops.
   */
  async evaluate(options: EvaluationOptions): Promise<evaluating.EvaluationResult> {
    return (require('../features/evaluation/client/evaluate') as typeof evaluating).evaluate(this, options);
  }

  /**
   * Sends recorded model calls again with the agents of `team`, and reports the differences. Runs no tool. Starts a
   * private worker in this process, so Cadre must not be bundled. Check `passed` of the result. Throws InputInvalid,
   * InputTooLarge, PriceUnknown, TaskNotFound, and TaskExists if the same rehearsal is running.
   */
  async rehearse(options: RehearsalOptions): Promise<Rehearsal> {
    // A computed path keeps the worker library out of the bundles of clients.
    const path = ['..', 'features', 'rehearsal', 'worker', 'rehearse.js'].join('/');
    const { rehearse } = (await import(
      /* webpackIgnore: true */ /* @vite-ignore */ path
    )) as typeof rehearsing;
    return rehearse(this, options as Parameters<typeof rehearse>[1]);
  }

  /** Returns the stored scores of the evaluation `id`, or undefined if there are none. Needs no worker. */
  async readEvaluation(id: string): Promise<evaluations.Evaluation | undefined> {
    return (require('../features/evaluation/client/read-evaluation') as typeof evaluations).readEvaluation(
      this,
      id,
    );
  }

  /**
   * Returns a handle for the task `id`. Makes no call: if there is no such task, the first call of the handle
   * throws.
   */
  task(id: string): TaskHandle {
    return new TaskHandle(this.temporal, this.artifacts, id);
  }

  /**
   * Returns the conversation `id`, which is any text of up to 1,000 characters. Makes no call. `Answer` is the
   * output of the agent. Throws InputInvalid, InputTooLarge, NameInvalid.
   */
  thread<Answer = string>(id: string, options: ThreadOptions = {}): Thread<Answer> {
    return new Thread(this, id, options);
  }

  /**
   * Lists the threads of `owner`, the last active one first. Also has threads that are past Temporal's retention,
   * and those whose deletion has not finished, with `deleting`. Needs no worker. Throws InputInvalid, and ConfigInvalid if the artifact store cannot list records.
   */
  async threads(options: {
    readonly owner: string;
    /** Lists the threads of this tenant, and those without one. Required if the owner's threads have several tenants. */
    readonly tenant?: string | undefined;
    /** True: lists the threads of all tenants. Default false. */
    readonly allTenants?: boolean;
    /** Maximum number of threads. With `limit` or `before`, threads that are being deleted are omitted. Default: all. */
    readonly limit?: number;
    /**
     * The last thread of the previous page. Its id alone also works, but means the place that the thread has now: a new
     * message moves it to the top, and after its deletion the call throws InputInvalid.
     */
    readonly before?: string | Pick<ListedThread, 'id' | 'activeAt'> | undefined;
  }): Promise<ListedThread[]> {
    const threads = await listThreads(this, options);
    await warnOfOtherTeams(this, 'threads', threads.length === 0 && options.before === undefined);
    return threads;
  }

  /**
   * Starts a fork: a new task that shares the log of another task up to one event, and runs from there. The
   * original task does not change. `of` is the id of a task, or a log, which may come from a file. Throws
   * ForkRefused, InputInvalid, PlanInvalid, TaskNotFound.
   */
  async fork(of: string | TaskLog, options: ForkOptions = {}): Promise<Forked> {
    refuseUnknownOptions('client.fork', options, {
      at: true,
      overrides: true,
      budget: true,
      repeatEffects: true,
    });
    const log = typeof of === 'string' ? this.task(of).log : of;
    const forked = await forkTask(this.temporal, this.cadre, log, options);
    // An error would make the caller fork again. A deletion also finds forks by their numbers.
    await this.addToIndexOf(forked.of, { kind: 'fork', id: forked.id }).catch(() => undefined);
    return forked;
  }

  /**
   * Exports a workflow. Yields the lines of the file without line feeds: the whole history, the log and a
   * hash chain over both. Returns the last hash, the head. Store the head elsewhere to detect changes of the
   * file. Read the file with `fileSource`, and check it with `checkExport`. Does not hold the history in
   * memory. Throws TaskNotFound.
   */
  async *export(id: string): AsyncGenerator<string, Exported> {
    return yield* exportLines(await serverSource(this.temporal, this.cadre, id));
  }

  /**
   * Deletes a thread, or an ended task or batch, with its histories and data, and reports what it has kept. Can be repeated
   * after an error. Needs a worker only to stop and undo the unfinished turns and jobs of a thread. Throws DeletionRefused, DeletionUnfinished, InputInvalid, TaskNotFound.
   */
  async delete(id: string, options: DeleteOptions = {}): Promise<Deletion> {
    const { deleteById } = require('../features/deletion/client/delete') as typeof deleting;
    await this.guard?.checkDeletion();
    return deleteById(this, id, options).catch(async (error: unknown) => {
      if (isCadreError(error) && error.type === 'TaskNotFound' && options.kind !== 'task')
        await warnOfOtherTeams(this, 'threads', true);
      throw error;
    });
  }

  /**
   * Deletes all threads of a user with their jobs and forks, and the given memories. Throws DeletionUnfinished if
   * anything is left; a repeat then finishes. Throws InputInvalid if the threads span tenants and none is named.
   *
   * @example
   * await client.erase({ owner: 'ada', memories: [{ field: 'user.id', id: 'ada' }] });
   */
  async erase(options: EraseOptions): Promise<Erasure> {
    if (!options?.preview) await this.guard?.checkDeletion();
    return (require('../features/deletion/client/erase') as typeof erasing).erase(this, options);
  }

  /** Lists old tasks, batches and threads. With `remove`, deletes them like {@link delete}. Throws InputInvalid. */
  async prune(options: PruneOptions): Promise<PruneReport> {
    if (options?.remove) await this.guard?.checkDeletion();
    return (require('../features/deletion/client/prune') as typeof pruning).prune(this, options);
  }

  /**
   * Returns the team's record, and the reasons why it refuses this process. With `confirm`, it first adopts this client's
   * store, ends the encryption or lowers the generation. Needs no worker. Throws InputInvalid. Throws StoreMismatch if
   * `store` is confirmed while a worker with another store runs.
   *
   * @example
   * await client.adopt({ confirm: ['store'] });
   */
  async adopt(options: AdoptOptions = {}): Promise<Adoption> {
    return adopt(this.temporal, this.cadre, this.artifacts, options);
  }

  /**
   * Lists the completed tasks, turns and batches of a selection with their effects, and stores that list under a token.
   * `only` narrows an earlier preview. Undoes nothing, and needs no worker. Throws InputInvalid if the selection is empty
   * or an id is unknown, and InputTooLarge.
   */
  async previewUndo(
    selection: TaskSelection,
    options?: previewing.PreviewUndoOptions,
  ): Promise<PreviewWithEffects> {
    return (require('../features/undo/client/selection/narrow-preview') as typeof previewing).previewUndo(
      this,
      selection,
      options,
    );
  }

  /**
   * Undoes the runs that `previewUndo` has listed, newest first. A repeated call returns the same undo, and continues it
   * after a failure or a cancellation. Throws InputInvalid if the token is not from this selection and team.
   */
  async undo(
    selection: TaskSelection,
    options: undoing.SelectionUndoOptions,
  ): Promise<undoing.SelectionUndo> {
    return (require('../features/undo/client/selection/undo-selection') as typeof undoing).undoSelection(
      this,
      selection,
      options,
    );
  }

  /**
   * Lists the steps and compensations of a selection that wait for a retry, and stores that list under a token. Changes
   * no task, and needs no worker. Throws InputInvalid if the selection is empty, and InputTooLarge.
   */
  async previewRetry(selection: TaskSelection): Promise<BulkPreview> {
    return loadBulk().previewBulk(this, 'retry', selection);
  }

  /**
   * Retries the waits that `previewRetry` has listed, each at most once, also if the call is repeated. Does not wait
   * for the steps. Check `complete` of the result. Throws InputInvalid if the token is not from this selection and team.
   */
  async retry(selection: TaskSelection, options: bulk.BulkOptions): Promise<BulkReport> {
    return loadBulk().runBulk(this, 'retry', selection, options);
  }

  /** Like {@link previewRetry}, but lists the running tasks, turns, jobs and batches that {@link cancel} would cancel. */
  async previewCancel(selection: TaskSelection): Promise<BulkPreview> {
    return loadBulk().previewBulk(this, 'cancel', selection);
  }

  /**
   * Cancels the tasks that `previewCancel` has listed. Safe to repeat. Does not wait for their end. Check `complete` of
   * the result. Throws InputInvalid if the token is not from this selection and team.
   */
  async cancel(selection: TaskSelection, options: bulk.BulkOptions): Promise<BulkReport> {
    return loadBulk().runBulk(this, 'cancel', selection, options);
  }

  /**
   * Like {@link previewRetry}, but lists the turns that wait only for approvals or browser calls. `until` also applies
   * to a turn's last question or answer.
   */
  async previewDismiss(selection: TaskSelection): Promise<BulkPreview<'dismiss'>> {
    return loadBulk().previewBulk(this, 'dismiss', selection);
  }

  /**
   * Ends the turns that `previewDismiss` has listed, like `thread.dismiss`. Safe to repeat. Check `complete` of the
   * result. Throws InputInvalid if the token is not from this selection and team.
   */
  async dismiss(selection: TaskSelection, options: bulk.BulkOptions): Promise<BulkReport<'dismiss'>> {
    return loadBulk().runBulk(this, 'dismiss', selection, options);
  }

  /**
   * Like {@link previewRetry}, but lists the tasks that wait because their code has reworded recorded calls. Each item
   * has the old and the new input of those calls.
   */
  async previewAccept(selection: TaskSelection): Promise<BulkPreview<'accept'>> {
    return loadBulk().previewBulk(this, 'accept', selection);
  }

  /**
   * Accepts exactly the changes that `previewAccept` has listed, like `task.resolve` with `accept`. Safe to repeat. Check
   * `complete` of the result. Throws InputInvalid if the token is not from this selection and team.
   */
  async accept(selection: TaskSelection, options: bulk.BulkOptions): Promise<BulkReport<'accept'>> {
    return loadBulk().runBulk(this, 'accept', selection, options);
  }

  /** Returns a task with its forks and the tasks that resumed it, starting at the oldest. Needs no worker. */
  family(id: string): Promise<TaskLineage> {
    return readLineage(this.temporal, id);
  }

  /**
   * Returns the status of the whole cadre: its leader, workers, breakers that are not closed, open tasks, and
   * tasks that wait for a person. Also checks that the agents' replicas agree. Needs no worker. Each part has
   * `timeLimit` ms (default 1000). If a part cannot be read, it has the reason, and the other parts are
   * complete. Never rejects.
   */
  status(options: StatusOptions = {}): Promise<CadreStatus> {
    return readStatus(this.temporal, this.cadre, options);
  }

  /**
   * Yields {@link status} now and whenever it changes, until `signal` aborts. Polls every `interval` ms
   * (default 500).
   */
  watchStatus(
    options: StatusOptions & { signal?: AbortSignal; interval?: number } = {},
  ): AsyncGenerator<CadreStatus> {
    return watchStatus(this.temporal, this.cadre, options);
  }

  /**
   * Returns a snapshot of the whole cadre at `time`, in ms since 1970 by the server's clock (default: now).
   * It contains the leader, the agents and their knowledge, breakers, open tasks and sagas. It also reports
   * how far back the server's histories go, and which parts are not causally consistent. Runs no code and
   * needs no worker. Throws InputInvalid for a time in the future.
   */
  fleetAt(time?: number): Promise<FleetCut> {
    return readFleetAt(this.temporal, this.cadre, time);
  }

  /**
   * Returns the cost of model calls by agent, model, task, day or tenant (see `by`). With `since`, counts the steps
   * that have ended since then. For one task use `client.task(id).cost()`. Needs no worker. About a second
   * behind.
   */
  cost<By extends CostKey = CadreCost['by']>(options: CostOptions<By> = {}): Promise<CadreCost<By>> {
    refuseUnknownOptions('client.cost', options, { by: true, since: true });
    return readCost(this.temporal, this.cadre, options) as Promise<CadreCost<By>>;
  }

  /**
   * Returns the holder of the lock `key`, or undefined if the lock is free. Needs no worker. Throws
   * InputInvalid.
   */
  lockHolder(key: string): Promise<LockState | undefined> {
    return new TemporalLocks(this.temporal, this.cadre).holderOf(key);
  }

  /**
   * Resumes a task, saga or workflow with sagas that was terminated or timed out. The new task `<id>.resume`
   * undoes the steps, or completes them if the pivot was passed. Returns the handle of that task. If
   * `<id>.resume` was terminated too, resumes that one. Needs a worker. Safe to repeat. Throws
   * NothingToResume if the task still runs, ended normally or left nothing to undo. Also throws
   * TaskNotFound, InputInvalid.
   */
  async resumeSaga(id: string): Promise<TaskHandle> {
    const resumed = await resumeExecution(this.temporal, this.cadre, id);
    return new TaskHandle(this.temporal, this.artifacts, resumed.id);
  }

  /**
   * Resumes all tasks and sagas of the cadre that need it, as {@link resumeSaga} does, and frees the locks of
   * ended tasks. Checks the 1,000 that ended last. About a second behind. Does not wait for the resumed
   * tasks. Safe to repeat and to run concurrently. A worker that runs workflows does this when it starts.
   */
  sweepSagas(): Promise<SweepReport> {
    return sweepExecutions(this.temporal, this.cadre);
  }

  /**
   * Lists everything that waits for a person: questions of agents, approvals, steps or compensations that
   * have run out of attempts, and terminated tasks that block a queue. The longest wait comes first. About a second
   * behind. Needs no worker.
   */
  async inbox(): Promise<InboxItem[]> {
    const [items, blocking] = await Promise.all([
      readInbox(this, this.list({ limit: Infinity, needsAttention: true })),
      listBlockingTasks(this.temporal, this.cadre),
    ]);
    for (const task of blocking) items.push(await readBlockingItem(this, task));
    return items.sort((a, b) => a.since - b.since);
  }

  /** Returns the cards of everything that waits for a person in the task `id`. Needs no worker. Throws TaskNotFound. */
  async cards(id: string): Promise<QuestionCard[]> {
    return readAllCards(this, await readExistingWaits(this, id));
  }

  /**
   * Answers a card of any kind with one of its `answers`, or with any text if it has none. Throws NotAsked if the card is
   * no longer open. That message says who has answered. Throws NoWorker if no worker runs workflows for 30 s. Also throws
   * InputInvalid, TaskNotFound, WorkflowStuck.
   *
   * @example
   * await client.answer(card, 'yes', { by: user.name });
   */
  async answer(card: SeenCard, answer: string, options: CardAnswerOptions = {}): Promise<void> {
    refuseUnknownOptions('client.answer', options, { by: true, note: true });
    await answerCard(this, await readExistingWaits(this, card.task), card, answer, options);
  }

  /**
   * Lists the tasks and sagas of the cadre. Running ones come first, then those that ended last, up to
   * `limit` (default 20). About a second behind. With `needsAttention`, lists only those that wait for a
   * person, including your own workflows. Throws InputInvalid for an invalid selection.
   */
  list(options: ListOptions = {}): AsyncGenerator<TaskSummary> {
    refuseUnknownOptions('client.list', options, { limit: true, needsAttention: true, ...SELECTION_FIELDS });
    if (isEmptySelection(options)) return listTasks(this.temporal, this.cadre, options);
    return listSelected(this, this.cadre, options);
  }

  /** @internal */
  readRowLabels(...[batch]: Parameters<SelectionSource['readRowLabels']>): Promise<TaskLabels> {
    return readRowLabels(this, batch);
  }
}

reportLostServer(CadreClient);

function loadBulk(): typeof bulk {
  return require('../features/bulk/client/bulk') as typeof bulk;
}

/** The options that become part of a task's input. */
type StartSettings = Omit<StartOptions, 'id' | 'upgrade'>;

/** Checks the options, and adds the limits of `base`. Throws InputInvalid, InputTooLarge, BudgetReached. */
function readStartSettings({ budget, parent, ...scope }: StartOptions, base?: Budget): StartSettings {
  return {
    ...readScope(scope),
    ...(budget === undefined ? {} : { budget: { ...base, ...readBudget(budget) } }),
    ...(parent === undefined ? {} : { parent: readParent(parent) }),
  };
}
