/** The budget accounts of a cadre, each of which is a workflow on the server. */
import type { Client, WorkflowStartOptions } from '@temporalio/client';
import {
  type AccountExchange,
  type AccountReply,
  type AccountState,
  NOTHING_SPENT,
  current,
  isDaily,
  newAccount,
  plus,
} from '../../core/budget/account';
import { taskAccount } from '../../core/budget/budget';
import { accountMemo, readAccountMemo, validAccount } from '../../core/budget/start';
import { type AccountRow, accountRows, shortfallMessage } from '../../core/budget/format';
import {
  BUDGET_WORKFLOW,
  EXCHANGE_UPDATE,
  SETTLE_SIGNAL,
  originalId,
  taskQueue,
} from '../../core/naming/names';
import { taskRoot } from '../../core/event-log/start-events';
import { isNotFound, readError } from '../connection/grpc-status';
import { answeredByWorker, hasNoWorker } from '../deployment/no-worker';
import { readAccountHistory } from '../event-log/account-history';
import { NOT_A_SERVICE, listed } from '../listing/listed';
import { mapConcurrently } from '../../util/map-concurrently';
import { refusedUpdate } from '../task/refused-update';
import { throwIfStuck } from '../task/stuck-workflow';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ArtifactStore } from '../../storage/artifact-store';
import { ClosedAccounts } from '../../storage/closed-accounts';
import { AccountIds } from './account-ids';
import { sendSharedUpdate } from '../connection/shared-update';
import { escapedLine } from '../../core/text/details-text';

/** Time limit in ms for the answer of an account. */
export const ACCOUNT_TIME_LIMIT = 5000;
/** Time limit in ms for that answer to a person's request, while a worker polls. */
const BUSY_WORKER_TIME_LIMIT = 10 * 60_000;
/**
 * Workflow task timeout in ms. If a worker dies, an update waits this long for another worker. Temporal's
 * default is 10 s.
 */
const WORKFLOW_TASK_TIMEOUT = 2000;

/** Status of an account. Times are in ms since 1970. */
export interface AccountStatus {
  /** Name of the account: `cadre`, `agent.NAME` or `task.HASH`. */
  readonly account: string;
  /** Time of this status. */
  readonly asOf: number;
  /**
   * The task that owns the account. Absent for the accounts of agents and of the cadre, and if the server
   * does not list the task.
   */
  readonly task?: AccountTask;
  /**
   * Current day of a daily account in UTC, such as `2026-01-31`. Absent for a task's account and for an
   * unused account.
   */
  readonly day?: string;
  /**
   * One row per unit that has a limit or was used. Money is in US dollars. Amounts that a task still had
   * reserved when it ended are in `unseen`.
   */
  readonly rows: readonly AccountRow[];
  /** Number of requests that did not fit the budget. */
  readonly refused: number;
  /**
   * The last request that did not fit. Absent if all requests have fitted since the last change of the
   * limits.
   */
  readonly short?: { readonly at: number; readonly message: string };
  /** Id of the account's workflow. */
  readonly workflow: string;
  /**
   * True if that workflow runs. It starts when the budget is used. A task's account stores its usage and
   * ends after a few idle minutes.
   */
  readonly running: boolean;
  readonly state: AccountState;
}

/** The task that owns an account. */
export interface AccountTask {
  /** Id of the original task, even if another task has resumed it. */
  readonly id: string;
  /** True if the task runs, or if a task that resumed it runs. */
  readonly running: boolean;
}

/**
 * Maximum number of tasks in the search for the owners of accounts. Running tasks come first, then those that
 * ended last.
 */
const TASKS_MAXIMUM = 2000;
/** Number of closed runs that a list looks at, the latest first. */
const CLOSED_MAXIMUM = 500;
/** Maximum number of histories that a list reads at once. */
const READS_AT_ONCE = 8;

/** Reads and updates the budget accounts of one cadre. */
export class TemporalBudgets {
  private readonly ids: AccountIds;
  private readonly closed: ClosedAccounts;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    artifacts: ArtifactStore,
  ) {
    this.closed = new ClosedAccounts(artifacts, client.options.namespace, cadre);
    this.ids = new AccountIds(client, cadre);
  }

  /**
   * Sends `message` to an account. Starts the account if it does not run. Safe to repeat with the same
   * message. Throws InputInvalid if the account rejects the message. Rejects if there is no answer by the
   * time `by` (default: 5 s from now).
   */
  async exchange(
    account: string,
    message: AccountExchange,
    by = Date.now() + ACCOUNT_TIME_LIMIT,
  ): Promise<AccountReply> {
    const start = await this.makeStartOptions(account, by);
    const update = { workflowType: BUDGET_WORKFLOW, start, name: EXCHANGE_UPDATE, message, by };
    try {
      return await sendSharedUpdate<AccountReply>(this.client, update);
    } catch (error) {
      throw refusedUpdate(error) ?? error;
    }
  }

  /** @internal Like {@link exchange}, but outlasts a busy or restarting worker. Throws NoWorker, WorkflowStuck. */
  async exchangeWithWorker(account: string, message: AccountExchange): Promise<AccountReply> {
    const to = { id: await this.ids.current(account), queue: taskQueue(this.cadre) };
    return answeredByWorker(this.client, to, () =>
      this.exchange(account, message, Date.now() + BUSY_WORKER_TIME_LIMIT),
    );
  }

  /** @internal Stores a message that only settles, for the account's next worker. Safe to repeat with the same message. */
  async post(account: string, message: AccountExchange): Promise<void> {
    const by = Date.now() + ACCOUNT_TIME_LIMIT;
    const options = await this.makeStartOptions(account, by);
    await this.client.withDeadline(by, () =>
      this.client.workflow.signalWithStart(BUDGET_WORKFLOW, {
        ...options,
        signal: SETTLE_SIGNAL,
        signalArgs: [message],
      }),
    );
  }

  /** @internal Returns true if no worker runs the account's workflow, or if it keeps failing on its workers. */
  async isUnserved(account: string): Promise<boolean> {
    const id = await this.ids.current(account);
    if (await hasNoWorker(this.client, { id, queue: taskQueue(this.cadre) })) return true;
    return throwIfStuck(this.client, id, 'the call waits').then(
      () => false,
      () => true,
    );
  }

  private async makeStartOptions(account: string, by: number): Promise<WorkflowStartOptions> {
    return {
      workflowId: await this.client.withDeadline(by, () => this.ids.current(validAccount(account))),
      taskQueue: taskQueue(this.cadre),
      args: [{ account }],
      workflowIdReusePolicy: 'ALLOW_DUPLICATE',
      workflowTaskTimeout: WORKFLOW_TASK_TIMEOUT,
      memo: { ...accountMemo(account) },
      staticSummary: escapedLine(`budget ${account}`),
    };
  }

  /**
   * Reads the budget account `cadre`, `agent.NAME` or `task.HASH`. The failure BudgetReached and {@link list}
   * contain the names of accounts. Needs no worker. Throws InputInvalid, ServerUnreachable,
   * ArtifactsUnavailable.
   */
  async read(account: string): Promise<AccountStatus> {
    const asked = await this.ask(account);
    return this.statusOf(asked, await this.tasksOf([account]));
  }

  /** Reads the state of an account without searching for its task. */
  async state(account: string): Promise<AccountState> {
    return (await this.ask(account)).state;
  }

  private async ask(account: string): Promise<AccountAnswer> {
    const ids = this.ids.all(validAccount(account));
    const asOf = Date.now();
    let running = false;
    for (const workflow of ids) {
      const run = await this.client
        .withDeadline(asOf + ACCOUNT_TIME_LIMIT, () => readAccountHistory(this.client, workflow))
        .catch(async (error: unknown) => {
          if (isNotFound(error)) return undefined;
          throw await readError(error, this.client);
        });
      running = run?.running ?? false;
      if (run?.state !== undefined) return { state: run.state, asOf, running, workflow };
    }
    const stored = isDaily(account) ? undefined : await this.closed.read(account);
    return { state: stored ? current(stored, asOf) : newAccount(account), asOf, running, workflow: ids[0] };
  }

  /**
   * Lists the limits and the usage of all budgets in use, and of up to 500 accounts of tasks that
   * closed last. About a second behind. Needs no worker. Throws ServerUnreachable, ArtifactsUnavailable.
   */
  list(): Promise<AccountStatus[]> {
    return this.latest(Number.POSITIVE_INFINITY);
  }

  /** Lists the daily budgets and those of up to `limit` tasks. Prefers running tasks, then the newest. */
  async latest(limit: number): Promise<AccountStatus[]> {
    // Without a deadline, the SDK would retry for half a minute if the server does not answer.
    const all = await this.client.withDeadline(Date.now() + ACCOUNT_TIME_LIMIT, () => this.names());
    const tasks = await this.tasksOf(all);
    const rank = (account: string): number => (tasks.get(account)?.running ? 0 : 1);
    const ofTasks = all.filter((account) => !isDaily(account)).sort((a, b) => rank(a) - rank(b));
    const accounts = [...all.filter(isDaily), ...ofTasks.slice(0, limit)];
    const statuses = await mapConcurrently(accounts, READS_AT_ONCE, async (account) =>
      this.statusOf(await this.ask(account), tasks),
    );
    return statuses
      .filter(({ running, state }) => running || state.revision >= 0)
      .sort((a, b) => (a.account < b.account ? -1 : 1));
  }

  /**
   * Finds the tasks that own `accounts`. The name of a task's account is a hash of the task's root, so this
   * compares the hashes of listed tasks.
   */
  private async tasksOf(accounts: readonly string[]): Promise<ReadonlyMap<string, AccountTask>> {
    const unknown = new Set(accounts.filter((account) => !isDaily(account)));
    const ids = new Map<string, string>();
    const open = new Set<string>();
    const query = `TaskQueue = "${taskQueue(this.cadre)}" AND ${NOT_A_SERVICE}`;
    let left = TASKS_MAXIMUM;
    // The server lists running tasks first.
    for await (const execution of listed(this.client, { query, pageSize: 200 })) {
      if (unknown.size === 0 || left-- <= 0) break;
      const { workflowId, runId, status } = execution;
      if (status.name === 'RUNNING') open.add(originalId(workflowId));
      const account = taskAccount(taskRoot(workflowId, runId));
      if (unknown.delete(account)) ids.set(account, workflowId);
    }
    return new Map([...ids].map(([account, id]) => [account, { id, running: open.has(originalId(id)) }]));
  }

  /** Returns the running accounts, then the closed accounts of tasks, newest first. */
  private async names(): Promise<string[]> {
    const ofTeam = `WorkflowType = "${BUDGET_WORKFLOW}" AND TaskQueue = "${taskQueue(this.cadre)}"`;
    const query = `${ofTeam} AND (ExecutionStatus = "Running" OR ExecutionStatus = "Completed")`;
    const names = new Set<string>();
    let closedLeft = CLOSED_MAXIMUM;
    // The server lists running workflows first.
    for await (const { memo, status } of listed(this.client, { query })) {
      const account = readAccountMemo(memo);
      const isRunning = status.name === 'RUNNING';
      if (!isRunning && closedLeft-- <= 0) break;
      if (account !== undefined && (isRunning || !isDaily(account))) names.add(account);
    }
    return [...names];
  }

  private statusOf(
    { state, asOf, running, workflow }: AccountAnswer,
    tasks: ReadonlyMap<string, AccountTask>,
  ): AccountStatus {
    const { account, day, refused, short } = state;
    const task = tasks.get(account);
    return {
      account,
      asOf,
      ...omitUndefined({ task, day }),
      rows: accountRows(task?.running === false ? afterTaskEnd(state) : state),
      refused,
      ...(short === undefined ? {} : { short: { at: short.at, message: shortfallMessage(short) } }),
      workflow,
      running,
      state,
    };
  }
}

/** The answer of an account. */
type AccountAnswer = Pick<AccountStatus, 'asOf' | 'running' | 'state' | 'workflow'>;

/**
 * Returns the state of an account after the end of its task. Reserved amounts count as `unseen`, because no
 * call will settle them. Reserved steps stay as they are, because a step counts from its start.
 */
function afterTaskEnd(state: AccountState): AccountState {
  const { reserved, unseen } = state;
  const steps = { ...NOTHING_SPENT, steps: reserved.steps };
  return { ...state, reserved: steps, unseen: plus(unseen, { ...reserved, steps: 0 }) };
}
