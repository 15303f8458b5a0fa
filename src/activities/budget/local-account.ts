/**
 * Connection of one worker to one budget account. It sends one message at a time, with all operations since
 * the last one. It repeats a message unchanged for a minute. Its settlements then go into the next message.
 */
import { backoff } from '../../core/time/backoff';
import {
  type AccountExchange,
  type AccountOperation,
  type AccountReply,
  OPERATIONS_MAXIMUM,
  RESEND_MAXIMUM,
  type Shortfall,
  settlesBlock,
} from '../../core/budget/account';
import type { BudgetLine } from '../../core/budget/budget';
import { isOperation } from '../../core/budget/start';
import { CadreError, inputInvalid, isCadreError } from '../../core/errors/failures';
import { WorkflowBusy } from '../../core/task/tickets';

/**
 * Sends a message to an account. Rejects if there is no answer in time, and with InputInvalid if the account
 * rejects the message.
 */
export type SendToAccount = (account: string, message: AccountExchange) => Promise<AccountReply>;

/** Dependencies of a {@link LocalAccount}. */
export interface AccountDependencies {
  /** Unique id of the worker. */
  readonly worker: string;
  /** Returns a higher number each time. */
  readonly turn: () => number;
  /** Resolves after this time. Must not keep the process alive. */
  readonly wait: (milliseconds: number) => Promise<void>;
}

interface AskOptions {
  /** Makes the operation wait briefly, to share the message of a later one. */
  readonly isDeferred?: boolean;
  /** Called each time that the account has had no room for this worker. */
  readonly onBusy?: (() => void) | undefined;
}

interface Waiting extends Pick<AskOptions, 'onBusy'> {
  readonly operation: AccountOperation;
  readonly answer: (short: Shortfall | undefined) => void;
  readonly fail: (error: unknown) => void;
}

/** First and maximum wait between retries in ms. */
const RETRY_INITIAL = 50;
const RETRY_MAXIMUM = 2000;
/** Longest time in ms for which a deferred operation waits for another one. */
const DEFERRAL = 1000;

class LocalAccount {
  private waiting: Waiting[] = [];
  /** The operations of the message that has no answer yet. */
  private sent: readonly Waiting[] = [];
  private busy = false;
  private isClosed = false;

  constructor(
    private line: BudgetLine,
    private readonly tell: SendToAccount,
    private readonly dependencies: AccountDependencies,
    /** Called when there is nothing left to send. */
    private readonly idle: () => void,
  ) {}

  /**
   * Resolves to undefined when the operation is done, or to the shortfall if the amount does not fit. Rejects
   * if the account rejects the message.
   */
  ask(
    line: BudgetLine,
    operation: AccountOperation,
    { isDeferred, onBusy }: AskOptions,
  ): Promise<Shortfall | undefined> {
    // The account would reject the whole message, including operations of other tasks.
    if (!isOperation(operation)) {
      return Promise.reject(inputInvalid('the charged amounts', 'whole numbers, 0 or more', operation));
    }
    if (line.revision >= this.line.revision && !settlesBlock(operation)) this.line = line;
    const answered = new Promise<Shortfall | undefined>((answer, fail) => {
      this.waiting.push({ operation, answer, fail, onBusy });
    });
    if (isDeferred) void this.dependencies.wait(DEFERRAL).then(() => this.flushIfWaiting(operation));
    else this.flush();
    return answered;
  }

  /** Sends the deferred operations now. */
  flush(): void {
    if (!this.busy && this.waiting.length > 0) void this.exchange();
  }

  /** Stops sending, and answers no more operations. Returns the settlements that the account has not confirmed. */
  close(): { line: BudgetLine; settlements: AccountOperation[] } {
    this.isClosed = true;
    const operations = [...this.sent, ...this.waiting].map(({ operation }) => operation);
    return { line: this.line, settlements: operations.filter((operation) => operation.do === 'settle') };
  }

  private flushIfWaiting(operation: AccountOperation): void {
    if (this.waiting.some((one) => one.operation === operation)) this.flush();
  }

  /** Sends all waiting operations. Never rejects: callers of {@link ask} get the errors. */
  private async exchange(): Promise<void> {
    this.busy = true;
    // Operations that are requested at the same time go into one message.
    await Promise.resolve();
    while (this.waiting.length > 0 && !this.isClosed) {
      this.sent = this.waiting.slice(0, OPERATIONS_MAXIMUM);
      this.waiting = this.waiting.slice(OPERATIONS_MAXIMUM);
      await this.send(this.sent);
      this.sent = [];
    }
    this.busy = false;
    this.idle();
  }

  private async send(batch: readonly Waiting[]): Promise<void> {
    const { account, limits, revision } = this.line;
    const { worker, turn, wait } = this.dependencies;
    const operations = batch.map(({ operation }) => operation);
    const message: AccountExchange = { worker, turn: turn(), limits, revision, operations };
    const until = Date.now() + RESEND_MAXIMUM;
    for (let failures = 1; !this.isClosed; failures += 1) {
      if (Date.now() > until) return this.giveUp(batch);
      try {
        const { short } = await this.tell(account, message);
        // The account may have ignored the message for a later one, and its answer would grant everything.
        if (this.isClosed) return;
        for (const [index, { answer }] of batch.entries()) answer(short[index]);
        return;
      } catch (error) {
        if (isCadreError(error) && error.type === 'InputInvalid') {
          for (const { fail } of batch) fail(error);
          return;
        }
        if (error instanceof WorkflowBusy) for (const { onBusy } of [...batch, ...this.waiting]) onBusy?.();
        await wait(backoff(failures, RETRY_INITIAL, RETRY_MAXIMUM));
      }
    }
  }

  /** Ends a message before the account may forget its sender. A settlement counts once by its id, in any message. */
  private giveUp(batch: readonly Waiting[]): void {
    const error = new CadreError(
      'NoWorker',
      `The budget "${this.line.account}" has not answered for a minute`,
    );
    for (const { operation, fail } of batch) if (operation.do === 'reserve') fail(error);
    this.waiting.unshift(...batch.filter(({ operation }) => operation.do === 'settle'));
  }
}

/** The connections of one sender to the accounts for which it has operations. */
export class LocalAccounts {
  private readonly byName = new Map<string, LocalAccount>();

  constructor(
    private readonly tell: SendToAccount,
    private readonly dependencies: AccountDependencies,
  ) {}

  /** See {@link LocalAccount.ask}. */
  ask(
    line: BudgetLine,
    operation: AccountOperation,
    options: AskOptions = {},
  ): Promise<Shortfall | undefined> {
    const { account } = line;
    let local = this.byName.get(account);
    if (local === undefined) {
      local = new LocalAccount(line, this.tell, this.dependencies, () => this.byName.delete(account));
      this.byName.set(account, local);
    }
    return local.ask(line, operation, options);
  }

  /** Sends the deferred operations of `accounts` now. Default: all. */
  flush(accounts: Iterable<string> = this.byName.keys()): void {
    for (const account of accounts) this.byName.get(account)?.flush();
  }

  /** See {@link LocalAccount.close}. */
  close(): ReturnType<LocalAccount['close']>[] {
    return [...this.byName.values()].map((local) => local.close());
  }
}
