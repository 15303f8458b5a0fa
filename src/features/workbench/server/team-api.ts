/** Answers the page's requests with a {@link CadreClient}. */
import { type Task, checkedTaskInput } from '../../../activities/tasks/define-task';
import type { AnyAgent } from '../../../activities/define-agent';
import { jsonSchemaOf } from '../../../activities/schemas/json-schema';
import type { HalfDoneRow } from '../../batch/client';
import { inputOfRun } from '../../batch/client/batch-workflow';
import { readRow } from '../../batch/client/read-row';
import { readTaskInput } from '../../batch/client/read-task-input';
import { retryBatch } from '../../batch/client/retry-batch';
import { listBlockingTasks } from '../../queue/client/holders';
import { TemporalBreakers } from '../../../client/breaker/breakers';
import { TemporalBudgets } from '../../../client/budget/budgets';
import { scheduleWarning } from '../../../client/schedule-problems';
import type { CadreClient, StartOptions } from '../../../assembly/cadre-client';
import { readEvaluation } from '../../evaluation/client/read-evaluation';
import { readLeader } from '../../../client/election/leader';
import { previewFork } from '../../../client/task/fork';
import { isGone } from '../../../client/deployment/queue';
import { findTeamsWithWorkers } from '../../../client/deployment/teams-with-workers';
import { rowLog } from '../../batch/client/row-log';
import type { CadreStatus } from '../../../client/status/cadre-status';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { isDaily } from '../../../core/budget/account';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { TaskInput } from '../../../core/task/input';
import { readScope } from '../../../core/task/task-scope';
import { storeFile } from '../../../storage/store-file';
import type {
  BreakerRequest,
  EvaluationSummary,
  FeedItem,
  FeedRequest,
  ForkRequest,
  KnowledgeReport,
  PageApi,
  ResultsItem,
  ResultsRequest,
  TaskFacts,
  TaskRequest,
  TeamInfo,
  UserKnowledgeReport,
  UserRequest,
} from '../api';
import { listMemoryFields, listToolNames } from './agent-setup';
import { batchRows } from './batch-rows';
import { Chats } from './chats';
import { listChatAgents } from './chat-agents';
import { readFolderChanges } from './folder-changes';
import { deriveMessageId, deriveTaskId, startOnce } from './idempotency';
import { TeamInbox } from '../client/team-inbox';
import { RecentCalls } from './recent-calls';
import { resultsText } from './results-download';
import type { TeamMembers } from './required-approval';
import { listAgentForms, runAlone } from './run-alone';
import type { StartRequest } from '../start-api';
import { readScores } from './row-scores';
import { readRowUndos } from './row-undos';
import { storedValue } from './stored-value';
import { taskFeed } from './task-feed';
import { TaskSearch } from './task-search';
import { TeamCost } from './team-cost';
import { TeamReports } from './team-reports';
import { runTryProcess } from './try-process';
import { TeamThreads } from './team-threads';
import { readUndoExtent } from './undo-extent';
import { findUndo } from '../../../client/task/undo-status';
import { withoutOwnerYet } from '../../../storage/copies/upload';
import type { TenantKnowledgeStatus } from '../../../client/crdt/tenant-knowledge';

const WAITING_MAXIMUM = 100;

/** Data for the page that the Temporal server does not have. */
export interface TeamOptions {
  readonly info: Pick<TeamInfo, 'version' | 'user' | 'server'>;
  /** The file that each try of a call loads. Default: the configuration in the current folder. */
  readonly configFile?: string | undefined;
  /** Rejects if the team cannot make a plan for the goal. */
  readonly checkGoal: (input: TaskInput) => Promise<void>;
  readonly tasks: readonly Task[];
  /** Returns the agents of the configuration, which are loaded on first use. Default: none. */
  readonly agents?: () => readonly AnyAgent[];
  /** Describes the agents for the team's graph. Default: none. */
  readonly members?: PageApi['members'];
  /** Returns the link to a workflow in Temporal's Web UI. */
  readonly webUi: (id: string) => string | undefined;
}

export class TeamApi implements PageApi {
  private readonly reports: TeamReports;
  private readonly ownChats: Chats;
  private readonly search: TaskSearch;
  private readonly costs: TeamCost;
  private readonly teamThreads: TeamThreads;
  private readonly recent: RecentCalls;

  constructor(
    private readonly client: CadreClient,
    private readonly options: TeamOptions,
  ) {
    this.reports = new TeamReports(client);
    this.ownChats = new Chats(client, options.info.user);
    this.teamThreads = new TeamThreads(client);
    this.search = new TaskSearch(client);
    this.costs = new TeamCost(client.temporal, client.cadre);
    this.recent = new RecentCalls(client.temporal, client.cadre);
  }

  async team(): Promise<TeamInfo> {
    const forms = this.options.tasks.map((task) => ({
      name: task.name,
      description: task.description,
      ...omitUndefined({ workflow: task.workflow }),
      input: jsonSchemaOf(task.input) ?? null,
    }));
    const plans = await this.options.checkGoal({ goal: 'any' }).then(
      () => true,
      () => false,
    );
    const agents = listChatAgents(this.options.agents?.() ?? []).map(({ name, description }) => ({
      name,
      description,
    }));
    const toolNames = listToolNames(this.options.agents?.() ?? []);
    const agentForms = listAgentForms(this.readMembers());
    const memoryFields = listMemoryFields(this.options.agents?.() ?? []);
    const { cadre } = this.client;
    return { cadre, ...this.options.info, forms, agentForms, agents, toolNames, memoryFields, plans };
  }

  inbox: PageApi['inbox'] = (request) => new TeamInbox(this.client).inbox(request);
  cards: PageApi['cards'] = (request) => new TeamInbox(this.client).cards(request);
  answer: PageApi['answer'] = (request) => new TeamInbox(this.client).answer(request);
  teamsWithWorkers: PageApi['teamsWithWorkers'] = () =>
    findTeamsWithWorkers(this.client.temporal, this.client.cadre);
  leader: PageApi['leader'] = () => readLeader(this.client.temporal, this.client.cadre);
  breakers: PageApi['breakers'] = () =>
    new TemporalBreakers(this.client.temporal, this.client.cadre).listRecorded();
  budgets: PageApi['budgets'] = async ({ tasks }) => {
    const { temporal, cadre, artifacts } = this.client;
    const budgets = await new TemporalBudgets(temporal, cadre, artifacts).latest(tasks);
    const unnamed = budgets.flatMap(({ account, task }) => (task || isDaily(account) ? [] : [account]));
    const threads = await this.teamThreads.ofAccounts(unnamed);
    return budgets.map((one) => ({ ...one, ...omitUndefined({ thread: threads.get(one.account) }) }));
  };
  agents: PageApi['agents'] = () => this.client.agents.list();
  members: PageApi['members'] = async () => this.options.members?.() ?? [];
  recentCalls: PageApi['recentCalls'] = () => this.recent.list();
  cost: PageApi['cost'] = ({ by }) => this.costs.read(by);
  days: PageApi['days'] = () => this.costs.readDays();
  rehearsals: PageApi['rehearsals'] = ({ single, limit }) => this.reports.listRehearsals(single, limit);
  rehearsal: PageApi['rehearsal'] = ({ id }) => this.reports.readRehearsal(id);
  selectionUndos: PageApi['selectionUndos'] = ({ limit }) => this.reports.listUndos(limit);
  selectionUndo: PageApi['selectionUndo'] = ({ id }) => this.reports.readUndo(id);
  undoEffects: PageApi['undoEffects'] = ({ id, offset, limit }) =>
    this.reports.readEffects(id, offset, limit);
  bulkReports: PageApi['bulkReports'] = ({ limit }) => this.reports.listBulk(limit);
  bulkReport: PageApi['bulkReport'] = ({ id }) => this.reports.readBulk(id);
  pauseSchedule: PageApi['pauseSchedule'] = ({ task, paused }) =>
    this.client.schedules[paused ? 'pause' : 'resume'](task);

  /** A page that was started outside the project has no tasks to compare with. */
  async schedules(): ReturnType<PageApi['schedules']> {
    const { tasks } = this.options;
    const schedules = await this.client.schedules.list(tasks.length === 0 ? undefined : tasks);
    return schedules.map((status) => ({ ...status, warning: scheduleWarning(status, Date.now()) }));
  }

  async knowledge(): Promise<KnowledgeReport> {
    const check = await this.client.knowledge.check();
    const knowledge = check.replicas.length === 0 ? null : await this.client.knowledge.read();
    return { knowledge, check };
  }

  async tenantKnowledge({ tenant }: { readonly tenant: string }): Promise<TenantKnowledgeStatus> {
    return this.client.knowledge.tenant(tenant).read();
  }

  async userKnowledge({ field, id, tenant }: UserRequest): Promise<UserKnowledgeReport> {
    const { knowledge, cadre, temporal } = this.client;
    const status = await knowledge.per(field, id, { tenant }).read();
    return { ...status, user: { namespace: temporal.options.namespace, cadre, tenant, field, id } };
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
    const blocking = await listBlockingTasks(this.client.temporal, this.client.cadre);
    return Math.min(count + blocking.length, WAITING_MAXIMUM);
  }

  tasks: PageApi['tasks'] = (request) => this.search.find(request);
  rowTasks: PageApi['rowTasks'] = ({ id, limit }) => this.search.findRows(id, limit);

  async task({ id }: TaskRequest): Promise<TaskFacts> {
    const { client } = this;
    const input = await inputOfRun(client.temporal, id);
    const status = input && (await (await client.openBatch(id))?.status());
    const batch = status && { ...status, task: input.task };
    const family = await client.family(id);
    const undo = await findUndo(client.temporal, id);
    // An undo that has failed has no result.
    const undone =
      undo && (await readUndoExtent(client.temporal, id, batch !== undefined).catch(() => undefined));
    if ((await readRow(client, id))?.hasTask === false)
      return { ...omitUndefined({ undo, undone }), family, row: true };
    const thread = await this.teamThreads.ofTask(id);
    return { ...omitUndefined({ webUi: this.options.webUi(id), batch, thread, undo, undone }), family };
  }

  input: PageApi['input'] = ({ id }) => readTaskInput(this.client, id, this.client.task(id).log);
  threads: PageApi['threads'] = (request) => this.teamThreads.list(request);
  parkedUndos: PageApi['parkedUndos'] = ({ key }) => this.teamThreads.parkedUndos(key);
  thread: PageApi['thread'] = ({ key, limit }) => this.teamThreads.chat(key, limit);

  handleChat: PageApi['handleChat'] = (request) => this.ownChats.handle(request);
  chatAgents: PageApi['chatAgents'] = async () => listChatAgents(this.options.agents?.() ?? []);
  chats: PageApi['chats'] = () => this.ownChats.list();
  chatHistory: PageApi['chatHistory'] = ({ id }) => this.ownChats.history(id);
  chatQuestions: PageApi['chatQuestions'] = ({ id }) => this.ownChats.questions(id);
  chatEffects: PageApi['chatEffects'] = ({ id }) => this.ownChats.effects(id);
  chatFailure: PageApi['chatFailure'] = ({ id, turn }) => this.ownChats.failure(id, turn);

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

  async evaluation({ id }: TaskRequest): Promise<EvaluationSummary | null> {
    const evaluation = await readEvaluation(this.client, id);
    if (evaluation === undefined) return null;
    const { rows, ...summary } = evaluation;
    return { ...summary, missed: rows.filter(({ score }) => score < 1).length };
  }

  rows: PageApi['rows'] = (request, signal) => batchRows(this.client, request, signal);
  retry: PageApi['retry'] = ({ id }) => retryBatch(this.client, id);

  async *results({ id, format }: ResultsRequest, signal: AbortSignal): AsyncGenerator<ResultsItem> {
    if (format !== 'csv' && format !== 'jsonl') throw inputInvalid('the format', 'csv or jsonl', format);
    const batch = await this.client.openBatch(id);
    if (batch === undefined) throw new CadreError('TaskNotFound', `There is no batch "${id}"`);
    const scoreOf = await readScores(this.client, id);
    const undos = await readRowUndos(this.client.temporal, id);
    for await (const text of resultsText(batch, { scoreOf, undos }, format, signal))
      yield { kind: 'piece', text };
    yield { kind: 'ended' };
  }

  calls: PageApi['calls'] = ({ id, step }) => this.client.task(id).calls(step);
  messages: PageApi['messages'] = async ({ id, step, index }) =>
    (await this.client.task(id).calls(step, { messages: true }))[index]?.messages ?? [];
  timeline: PageApi['timeline'] = ({ id }) => this.client.task(id).timeline();
  previewTry: PageApi['previewTry'] = ({ ref }, signal) =>
    runTryProcess(this.client, this.options.configFile, { type: 'preview', ref }, signal);
  tryCall: PageApi['tryCall'] = (request, signal) =>
    runTryProcess(this.client, this.options.configFile, { ...request, type: 'try' }, signal);
  stored: PageApi['stored'] = ({ value }) => storedValue(this.client.artifacts, value);
  folderChanges: PageApi['folderChanges'] = (request) => readFolderChanges(this.client.artifacts, request);

  upload: PageApi['upload'] = ({ name, type, base64 }) =>
    storeFile(
      withoutOwnerYet(this.client.artifacts),
      new File([Buffer.from(base64, 'base64')], name, { type }),
    );

  private readMembers(): TeamMembers {
    return { agents: this.options.agents?.() ?? [], tasks: this.options.tasks };
  }

  async start(request: StartRequest): Promise<TaskRequest> {
    const { task, agent, budget, idempotencyKey } = request;
    const options = { ...omitUndefined({ budget }), ...readScope(request) };
    if (agent !== undefined) return { id: await runAlone(this.client, this.readMembers(), request, options) };
    const id = idempotencyKey ? deriveTaskId(this.client, request, task) : undefined;
    return {
      id: await startOnce(id, () => this.startTask(request, { ...options, ...omitUndefined({ id }) })),
    };
  }

  private async startTask(request: StartRequest, options: StartOptions): Promise<TaskRequest> {
    const { task: name, goal = '', docs, input } = request;
    if (name === undefined) {
      const given = { goal, ...omitUndefined({ docs }) };
      await this.options.checkGoal(given);
      return this.client.start(given, options);
    }
    const task = this.options.tasks.find((one) => one.name === name);
    if (task === undefined) throw inputInvalid('the task', 'a task of the configuration', name);
    const checked = await checkedTaskInput(task, input);
    return task.workflow === undefined
      ? this.client.start(name, input, options)
      : this.client.startWorkflow(task.workflow, checked, { ...options, parse: false, task: task.name });
  }

  send: PageApi['send'] = (request) =>
    this.client.task(request.id).send(request.name, request.data, deriveMessageId(request));
  say: PageApi['say'] = (request) =>
    this.client.task(request.id).say(request.text, { step: request.step, ...deriveMessageId(request) });

  async cancel({ id, undo, step }: Parameters<PageApi['cancel']>[0]): Promise<void> {
    if (step !== undefined) return this.client.task(id).cancel({ step });
    const batch = await this.client.openBatch(id);
    await (batch?.cancel({ undo: undo === true }) ?? this.client.task(id).cancel());
  }

  async resume({ id, budget }: Parameters<PageApi['resume']>[0]): Promise<TaskRequest> {
    const resumed =
      budget === undefined ? await this.client.resumeSaga(id) : await this.client.task(id).resume({ budget });
    return { id: resumed.id };
  }

  undoPreview: PageApi['undoPreview'] = ({ id }) => this.client.task(id).previewUndo();
  undo: PageApi['undo'] = async ({ id }) => ({ id: (await this.client.task(id).undo()).id });

  forkPreview: PageApi['forkPreview'] = ({ id, number }) =>
    previewFork(this.client, this.client.task(id).log, { number });

  fork({ id, number, overrides }: ForkRequest): ReturnType<PageApi['fork']> {
    return this.client.fork(id, { at: { number }, overrides });
  }

  operate({ key, how, note }: BreakerRequest): ReturnType<PageApi['operate']> {
    return this.client.breakers.operate(key, how, { note });
  }
}
