/** The breakers of a cadre, each of which is a workflow on the server. */
import { type Client, WithStartWorkflowOperation } from '@temporalio/client';
import { type BreakerPhase, type BreakerState, evolveBreaker, newBreaker } from '../../core/breaker/breaker';
import { BreakerProjection } from '../../core/breaker/breaker-projection';
import { nextProbeAt, formatWhy } from '../../core/breaker/details';
import {
  type BreakerCommand,
  type BreakerCommandKind,
  type BreakerReply,
  type BreakerReport,
  readCommand,
} from '../../core/breaker/report';
import type { BreakerSettings } from '../../core/breaker/settings';
import { type BreakerMemo, breakerMemo, readBreakerMemo } from '../../core/breaker/start';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { validKey } from '../../core/naming/key';
import {
  BREAKER_WORKFLOW,
  OPERATE_UPDATE,
  REPORT_UPDATE,
  breakerId,
  breakersQueue,
} from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { OpenBreaker } from '../../core/attempt/policy';
import { type BreakerAnswer, breakerQuery } from '../../workflows/messages';
import { answerBy } from '../deployment/awake';
import { queryUntil } from '../deployment/query-awake';
import { isNotFound, readError } from '../connection/grpc-status';
import { PRESENT_RUN, readFacts } from '../event-log/history-reader';
import { memosOf } from '../listing/listed';
import { WORKER_TIME_LIMIT, noAnswerError } from '../deployment/no-worker';
import { livePollers } from '../deployment/queue';
import { refusedUpdate } from '../task/refused-update';
import { listRunning } from '../listing/list-running';
import { type WatchOptions, watchChanges } from '../watch';
import { LATE, within } from '../../util/waiting';
import { escapedLine } from '../../core/text/details-text';
import { readClock } from '../clock';

/** Time limit in ms for a report to a breaker. */
const REPORT_TIME_LIMIT = 500;
/** A model call waits this many ms at most. A worker's connection repeats a refused request beyond its deadline. */
const BUSY_TIME_LIMIT = 2000;
/** Replaces both limits if the server skips time. A worker that decides alone does not know the skipped time. */
const SKIPPING_TIME_LIMIT = 60_000;
/** Time limit in ms for a command or a query. */
const COMMAND_TIME_LIMIT = 5000;
/**
 * Workflow task timeout in ms. If a worker dies, an update waits this long for another worker. Temporal's
 * default is 10 s.
 */
const WORKFLOW_TASK_TIMEOUT = 2000;

/** Status of a breaker. Times are in ms since 1970. */
export interface BreakerStatus {
  readonly key: string;
  /** Time of this status. Later changes are not included. */
  readonly asOf: number;
  readonly kind: BreakerPhase['kind'];
  /**
   * Reason for the current state, such as the failure rate, the last error, or the note of the person who
   * changed it.
   */
  readonly why: string;
  /** Time of the last change of state. Absent if the state never changed. */
  readonly since?: number;
  /**
   * Earliest time of the next probe. If it is in the past, the next call is a probe. Absent if the breaker is
   * closed or isolated.
   */
  readonly nextProbeAt?: number;
  /** End of the pause that the provider asked for. Absent if there is none. */
  readonly pacedUntil?: number;
  /** Number of refused calls that workers have reported so far. */
  readonly refused: number;
  /** Number of times that the breaker opened automatically. */
  readonly opened: number;
  /** Id of the breaker's workflow. */
  readonly workflow: string;
  /**
   * True if that workflow runs. It starts with the first failed or slow call, and ends when the breaker has
   * been closed and idle for a while.
   */
  readonly running: boolean;
  readonly state: BreakerState;
}

/** Reads and operates the breakers of one cadre. */
export class TemporalBreakers {
  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    private readonly skipsTime = false,
  ) {}

  /**
   * Sends a report to the breaker of `key`. Starts the breaker if it does not run. Rejects if there is no
   * answer within 500 ms, or within 2 s if the server is busy. Waits 60 s if the server skips time.
   */
  async report(key: string, report: BreakerReport): Promise<BreakerReply> {
    const by = Date.now() + (this.skipsTime ? SKIPPING_TIME_LIMIT : REPORT_TIME_LIMIT);
    const sending = this.update<BreakerReply>(REPORT_UPDATE, key, report, by);
    const reply = await within(sending, this.skipsTime ? SKIPPING_TIME_LIMIT : BUSY_TIME_LIMIT, {
      ref: false,
    });
    if (reply === LATE) throw new Error(`The breaker "${key}" or its server is busy`);
    return reply;
  }

  /**
   * Operates the breaker of `key`. `trip` opens it until its cooldown is over and a probe succeeds. `reset`
   * closes it. `isolate` opens it until `release`. Workers notice the change within about 6 s. Calls that
   * wait for the breaker check it again at the end of their wait. The status shows `note` (up to 500
   * characters). `settings` replace those of the workers. Returns the new status. Throws InputInvalid if the
   * command does not apply, NoWorker, ServerUnreachable.
   */
  async operate(
    key: string,
    how: BreakerCommandKind,
    options: { note?: string; settings?: BreakerSettings } = {},
  ): Promise<BreakerStatus> {
    refuseUnknownOptions('breakers.operate', options, { note: true, settings: true });
    const { note = '', settings } = options;
    const command = { how, note, ...omitUndefined({ settings }) };
    checkCommand(key, command);
    const asOf = await readClock(this.client);
    try {
      // A worker that polls may only be busy.
      const pollers = await livePollers(this.client, breakersQueue(this.cadre)).catch(() => []);
      const limit = pollers.length > 0 ? WORKER_TIME_LIMIT : COMMAND_TIME_LIMIT;
      const by = await answerBy(this.client, this.cadre, limit);
      const state = await this.update<BreakerState>(OPERATE_UPDATE, key, command, by);
      return await this.statusOf({ key, state }, { asOf, running: true });
    } catch (error) {
      const more = '; the command may still take effect once one does';
      throw refusedUpdate(error) ?? (await noAnswerError(error, this.client, `the breaker "${key}"`, more));
    }
  }

  /** Reads the breaker of `key`. A breaker that was never needed is closed. Throws InputInvalid, NoWorker, ServerUnreachable. */
  async read(key: string): Promise<BreakerStatus> {
    const handle = this.client.workflow.getHandle(breakerId(this.cadre, validKey('breaker', key)));
    const asOf = await readClock(this.client);
    try {
      const { status } = await this.client.withDeadline(Date.now() + COMMAND_TIME_LIMIT, () =>
        handle.describe(),
      );
      if (status.name !== 'RUNNING') {
        return await this.statusOf({ key, state: newBreaker() }, { asOf, running: false });
      }
      const deadline = await answerBy(this.client, this.cadre, COMMAND_TIME_LIMIT);
      const answer = await queryUntil<BreakerAnswer>(
        this.client,
        handle.workflowId,
        breakerQuery.name,
        deadline,
      );
      return await this.statusOf(answer, { asOf, running: true });
    } catch (error) {
      if (isNotFound(error)) return this.statusOf({ key, state: newBreaker() }, { asOf, running: false });
      throw await noAnswerError(error, this.client, `the breaker "${key}"`);
    }
  }

  /**
   * Lists the breakers in use, with those that are not closed first. About a second behind. Throws NoWorker.
   */
  list(): Promise<BreakerStatus[]> {
    return this.listWith((key) => this.read(key));
  }

  /** Like {@link list}, but reads histories. Needs no worker, and wakes no function. */
  listRecorded(): Promise<BreakerStatus[]> {
    return this.listWith((key) => this.recorded(key));
  }

  /** Reads the breaker of `key` from its history. Throws ServerUnreachable. */
  async recorded(key: string): Promise<BreakerStatus> {
    const asOf = await readClock(this.client);
    const projection = new BreakerProjection();
    try {
      const facts = readFacts(this.client, breakerId(this.cadre, key), { firstRunId: PRESENT_RUN });
      for await (const fact of facts) projection.next(fact);
    } catch (error) {
      if (!isNotFound(error)) throw await readError(error, this.client);
    }
    const keyed = projection.hasEnded ? undefined : projection.keyed;
    return this.statusOf(keyed ?? { key, state: newBreaker() }, { asOf, running: keyed !== undefined });
  }

  private async listWith(read: (key: string) => Promise<BreakerStatus>): Promise<BreakerStatus[]> {
    // Without a deadline, the SDK would retry for half a minute if the server does not answer.
    const known = await this.client.withDeadline(Date.now() + COMMAND_TIME_LIMIT, () => this.running());
    const statuses = await Promise.all(known.map(({ key }) => read(key)));
    const rank = ({ kind }: BreakerStatus): number => (kind === 'closed' ? 1 : 0);
    return statuses.sort((a, b) => rank(a) - rank(b) || (a.key < b.key ? -1 : 1));
  }

  /**
   * Yields {@link list} now and after each change: a breaker appears, disappears, changes its state, opens
   * again or gets a new pause. Ends when `signal` aborts. Polls every `interval` ms (default 500). Throws
   * NoWorker if no worker answers for a breaker.
   */
  watch(options: WatchOptions = {}): AsyncGenerator<BreakerStatus[]> {
    return watchChanges(
      () => this.list(),
      (breakers) => breakers.map(({ key, kind, since, pacedUntil }) => [key, kind, since, pacedUntil]),
      options,
    );
  }

  /**
   * Returns the breakers among `keys` that are not closed. Needs no worker. Does not list workflows, because
   * servers limit the rate of such calls.
   */
  async notClosed(keys: readonly string[]): Promise<OpenBreaker[]> {
    const memos = await Promise.all(keys.map((key) => this.memo(key)));
    return memos.filter((memo) => memo !== undefined).filter(({ kind }) => kind !== 'closed');
  }

  /** Reads the memos of all running breakers. About a second behind. Needs no worker. */
  async running(): Promise<BreakerMemo[]> {
    const { executions, whole } = await listRunning(this.client, this.cadre);
    return whole
      ? executions.flatMap(({ memo }) => readBreakerMemo(memo) ?? [])
      : memosOf(this.client, BREAKER_WORKFLOW, breakersQueue(this.cadre), readBreakerMemo);
  }

  /** Returns undefined if the breaker of `key` does not run. */
  private async memo(key: string): Promise<BreakerMemo | undefined> {
    try {
      const { status, memo } = await this.client.workflow.getHandle(breakerId(this.cadre, key)).describe();
      return status.name === 'RUNNING' ? readBreakerMemo(memo) : undefined;
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  private update<Answer>(
    name: string,
    key: string,
    message: BreakerReport | BreakerCommand,
    by: number,
  ): Promise<Answer> {
    const workflowId = breakerId(this.cadre, validKey('breaker', key));
    const start = new WithStartWorkflowOperation(BREAKER_WORKFLOW, {
      workflowId,
      taskQueue: breakersQueue(this.cadre),
      args: [{ key }],
      workflowIdConflictPolicy: 'USE_EXISTING',
      workflowIdReusePolicy: 'ALLOW_DUPLICATE',
      workflowTaskTimeout: WORKFLOW_TASK_TIMEOUT,
      memo: { ...breakerMemo({ key, state: newBreaker() }) },
      staticSummary: escapedLine(`breaker ${key}`),
    });
    return this.client.withDeadline(by, () =>
      this.client.workflow.executeUpdateWithStart<never, Answer, [BreakerReport | BreakerCommand]>(name, {
        args: [message],
        startWorkflowOperation: start as WithStartWorkflowOperation<never>,
      }),
    );
  }

  private async statusOf(
    { key, state }: BreakerAnswer,
    { asOf, running }: Pick<BreakerStatus, 'asOf' | 'running'>,
  ): Promise<BreakerStatus> {
    const now = await readClock(this.client);
    const { phase, refused, opened, pacedUntil = 0 } = state;
    const next = nextProbeAt(state, now);
    return {
      key,
      asOf,
      kind: phase.kind,
      why: formatWhy(state, now),
      ...(phase.since === 0 ? {} : { since: Math.ceil(phase.since) }),
      ...(next === undefined ? {} : { nextProbeAt: Math.ceil(next) }),
      ...(pacedUntil > now ? { pacedUntil } : {}),
      refused,
      opened,
      workflow: breakerId(this.cadre, key),
      running,
      state,
    };
  }
}

/** Throws InputInvalid if a breaker would reject `command` in every state. Makes no call. */
export function checkCommand(key: string, command: BreakerCommand): void {
  validKey('breaker', key);
  const closed = newBreaker();
  const isolated = evolveBreaker(closed, { type: 'isolated', at: 0, note: '' });
  readCommand(command, command.how === 'release' ? isolated : closed);
}
