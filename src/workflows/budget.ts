import {
  CancellationScope,
  allHandlersFinished,
  condition,
  makeContinueAsNewFunc,
  proxyLocalActivities,
  setCurrentDetails,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import {
  type AccountStart,
  accountMemo,
  accountStart,
  readExchange,
  readSettlements,
} from '../core/budget/start';
import { accountQuery, exchangeUpdate, settleSignal } from './messages';
import {
  type AccountExchange,
  type AccountReply,
  type AccountState,
  current,
  exchange,
  forgetSenders,
  isDaily,
} from '../core/budget/account';
import {
  type AccountActivities,
  LOAD_ACCOUNT_ACTIVITY,
  STORE_ACCOUNT_ACTIVITY,
} from '../core/budget/closed-account';
import { accountDetails } from '../core/budget/format';
import { withApplicationFailure } from '../core/errors/failure-info';
import type { Resume } from '../core/task/resume-input';
import { sleepOrUntil } from './sleep-or-until';
import { patched } from './patches';
import { isHistoryLong } from './history-bound';
import { withTicket } from '../core/task/tickets';

/**
 * A budget account that all workers of a cadre share. Workers reserve an amount before a call and report the
 * actual usage after it. The workflow ends when it is idle. The next worker that needs it starts it again.
 * Fails as InputInvalid if the input is not valid for an account.
 */
export async function budget(start: AccountStart): Promise<void> {
  const run = new BudgetRun(start);
  setHandler(settleSignal, (message) => run.settle(message), {
    description: 'Settles the last amounts of a worker that stops',
  });
  setHandler(exchangeUpdate, (message, ticket) => run.exchange(message, ticket), {
    validator: (message, _ticket) => run.check(message),
    description: 'Reserves amounts before calls, and settles them with the actual usage',
  });
  setHandler(accountQuery, () => run.state, {
    description: 'Limits, usage and reservations of the account',
  });
  await run.execute();
}

const HOUR = 60 * 60 * 1000;
const DAY = 24 * HOUR;
/** Time in ms without a message after which a task's account may close. */
const IDLE = 60_000;
/** Time in ms between two checks. It is longer than {@link IDLE}, so that a short task needs only one timer. */
const CHECK_INTERVAL = 2 * IDLE;
/** Time in ms without a message after which a task's account ends if it does not store its state. */
const TASK_QUIET = 400 * DAY;

/** Each retry waits on a timer, so that the workflow's slot is free during an outage of the store. */
const LOCAL = { startToCloseTimeout: '1 minute', localRetryThreshold: '1 second' } as const;
const { [LOAD_ACCOUNT_ACTIVITY]: loadAccount } = proxyLocalActivities<AccountActivities>({
  ...LOCAL,
  retry: { initialInterval: '2 seconds', maximumInterval: '10 seconds' },
});
const { [STORE_ACCOUNT_ACTIVITY]: storeAccount } = proxyLocalActivities<AccountActivities>({
  ...LOCAL,
  retry: { initialInterval: '2 seconds', maximumAttempts: 4 },
});

/**
 * One run of a budget account. Decides when to end and when to continue as new. `core/budget/account.ts`
 * interprets the messages.
 *
 * 1. No timer changes the state: each request checks which reservations have expired.
 * 2. A daily account lasts until the day is over.
 * 3. A task's account ends only if the store has its whole state, and answers only after it has loaded the
 *    stored state. So closing changes no answer, and the account need not know whether its task has ended.
 */
class BudgetRun {
  private account: AccountState;
  private heard = Date.now();
  /** Absent if the run is never stored: it is daily, or its history lacks the patch. */
  private readonly loading: Promise<void> | undefined;

  constructor(start: unknown) {
    this.account = withApplicationFailure(() => accountStart(start));
    this.show();
    if (!isDaily(this.account.account) && patched('close-idle-accounts'))
      this.loading = CancellationScope.nonCancellable(() => this.load());
  }

  /** The account at the current time. */
  get state(): AccountState {
    return current(this.account, Date.now());
  }

  check(candidate: unknown): void {
    withApplicationFailure(() => readExchange(candidate));
  }

  exchange(message: AccountExchange, ticket?: string): AccountReply | Promise<AccountReply> {
    const now = (this.heard = Date.now());
    const answer = (): AccountReply => withTicket(this.answer(message, now), ticket);
    return this.loading?.then(answer) ?? answer();
  }

  /** Does not count as activity. Earlier releases ignored the signal, and their timers must replay. */
  async settle(candidate: unknown): Promise<void> {
    const message = readSettlements(candidate);
    if (message === undefined) return;
    const now = Date.now();
    if (this.loading !== undefined) await this.loading;
    this.answer(message, now);
  }

  private answer(message: AccountExchange, now: number): AccountReply {
    const [after, reply] = exchange(this.account, readExchange(message), now);
    this.account = after;
    this.show();
    return reply;
  }

  /** Runs until the account can end. Continues as new before the history grows long. */
  async execute(): Promise<void> {
    if (this.loading === undefined) return this.runUntilExpired();
    await this.loading;
    const whole = CancellationScope.current();
    return CancellationScope.nonCancellable(() => this.runUntilStored(whole));
  }

  private async load(): Promise<void> {
    // A run that was continued as new has a later state than the store.
    if (this.account.revision >= 0) return;
    this.account = (await loadAccount(this.account.account)) ?? this.account;
    this.show();
  }

  /** A cancellation of `whole` makes the account close without waiting until it is idle. */
  private async runUntilStored(whole: CancellationScope): Promise<void> {
    let isCancelled = false;
    whole.cancelRequested.catch(() => (isCancelled = true));
    for (let wait = CHECK_INTERVAL; ;) {
      await sleepOrUntil(wait, 'closes if idle', () => isCancelled || this.isLong());
      await condition(allHandlersFinished);
      if (this.isLong()) await this.continueAsNew();
      if (!isCancelled && Date.now() - this.heard < IDLE) continue;
      isCancelled = false;
      const state = this.account;
      const isStored = await storeAccount({ at: Date.now(), state: forgetSenders(state, Date.now()) }).catch(
        () => false,
      );
      // A message may have arrived during the write.
      if (isStored && state === this.account && allHandlersFinished()) return;
      wait = isStored ? CHECK_INTERVAL : Math.min(2 * wait, DAY);
    }
  }

  private async runUntilExpired(): Promise<void> {
    for (;;) {
      await sleepOrUntil(this.end() - Date.now(), 'ends if nobody asks', () => this.isLong());
      await condition(allHandlersFinished);
      if (this.isLong()) await this.continueAsNew();
      if (Date.now() >= this.end()) return;
    }
  }

  /** Returns when the account may end, in ms since 1970. A daily account ends an hour after its day. */
  private end(): number {
    if (!isDaily(this.account.account)) return this.heard + TASK_QUIET;
    return (Math.floor(this.heard / DAY) + 1) * DAY + HOUR;
  }

  private isLong(): boolean {
    return isHistoryLong('budget');
  }

  private continueAsNew(): Promise<never> {
    const { workflowId, runId } = workflowInfo();
    const resume: Resume<AccountState> = {
      snapshot: forgetSenders(this.state, Date.now()),
      origin: { kind: 'continuedAsNew', workflowId, runId },
      overrides: {},
    };
    const memo = accountMemo(this.account.account);
    return makeContinueAsNewFunc<(start: AccountStart) => Promise<void>>({ memo })(resume);
  }

  private show(): void {
    setCurrentDetails(accountDetails(this.account));
  }
}
