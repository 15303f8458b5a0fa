import {
  allHandlersFinished,
  condition,
  makeContinueAsNewFunc,
  setCurrentDetails,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import { type AccountStart, accountMemo, accountStart, readExchange } from '../core/budget/start';
import { accountQuery, exchangeUpdate } from './messages';
import {
  type AccountExchange,
  type AccountReply,
  type AccountState,
  current,
  exchange,
  isDaily,
} from '../core/budget/account';
import { accountDetails } from '../core/budget/format';
import { withApplicationFailure } from '../core/failure-info';
import type { Resume } from '../core/resume';
import { sleepOrUntil } from './sleep-or-until';

/**
 * A budget account that all workers of a cadre share. Workers reserve an amount before a call and report the
 * actual usage after it. The workflow ends when its data is no longer needed. The next worker that needs it
 * starts it again. Fails as InputInvalid if the input is not valid for an account.
 */
export async function budget(start: AccountStart): Promise<void> {
  const run = new BudgetRun(start);
  setHandler(exchangeUpdate, (message) => run.exchange(message), {
    validator: (message) => run.check(message),
    description: 'Reserves amounts before calls, and settles them with the actual usage',
  });
  setHandler(accountQuery, () => run.state, {
    description: 'Limits, usage and reservations of the account',
  });
  await run.execute();
}

/**
 * History length at which a run continues as new. Replaying 1,000 events takes 0.3 to 0.4 s, after every
 * cache eviction.
 */
const HISTORY_MAXIMUM_EVENTS = 1000;
const HOUR = 60 * 60 * 1000;
const DAY = 24 * HOUR;
/**
 * A task's account ends after this time without a message, in ms. It is longer than any time limit of a task,
 * an approval or a question.
 */
const TASK_QUIET = 400 * DAY;

/**
 * One run of a budget account. Decides when to end and when to continue as new. `core/budget/account.ts`
 * interprets the messages.
 *
 * 1. No timer changes the state: each request checks which reservations have expired.
 * 2. An account does not end while its data may be needed. A daily account lasts until the day is over. A
 *    task's account lasts for {@link TASK_QUIET}, because the task may wait for a person or be resumed.
 */
class BudgetRun {
  private account: AccountState;
  private heard = Date.now();

  constructor(start: unknown) {
    this.account = withApplicationFailure(() => accountStart(start));
    this.show();
  }

  /** The account at the current time. */
  get state(): AccountState {
    return current(this.account, Date.now());
  }

  check(candidate: unknown): void {
    withApplicationFailure(() => readExchange(candidate));
  }

  exchange(message: AccountExchange): AccountReply {
    this.heard = Date.now();
    const [after, reply] = exchange(this.account, readExchange(message), this.heard);
    this.account = after;
    this.show();
    return reply;
  }

  /** Runs until the account is no longer needed. Continues as new before the history grows long. */
  async execute(): Promise<void> {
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
    return workflowInfo().historyLength >= HISTORY_MAXIMUM_EVENTS;
  }

  private continueAsNew(): Promise<never> {
    const { workflowId, runId } = workflowInfo();
    const resume: Resume<AccountState> = {
      snapshot: this.state,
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
