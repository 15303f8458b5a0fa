/**
 * Connection of one worker to one budget account. It sends one message at a time, with all operations since
 * the last one. It repeats a message unchanged until the account answers.
 */
import { backoff } from '../../core/backoff';
import {
  type AccountExchange,
  type AccountOperation,
  type AccountReply,
  type Limits,
  OPERATIONS_MAXIMUM,
  type Shortfall,
} from '../../core/budget/account';
import type { BudgetLine } from '../../core/budget/budget';
import { isOperation } from '../../core/budget/start';
import { inputInvalid, isCadreError } from '../../core/failures';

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

export interface AccountListener {
  /** Called with each answer, before the callers get it. `left`: the amounts that still fit. */
  readonly onAnswer: (left: Limits | undefined) => void;
  /** Called when there is nothing left to send. */
  readonly onIdle: () => void;
}

interface Waiting {
  /** Operations that go into the same message. */
  readonly operations: readonly AccountOperation[];
  readonly answer: (short: Shortfall | undefined) => void;
  readonly fail: (error: unknown) => void;
}

/** First and maximum wait between retries in ms. */
const RETRY_INITIAL = 50;
const RETRY_MAXIMUM = 2000;

export class LocalAccount {
  private readonly waiting: Waiting[] = [];
  private busy = false;

  constructor(
    private line: BudgetLine,
    private readonly tell: SendToAccount,
    private readonly dependencies: AccountDependencies,
    private readonly listener: AccountListener,
  ) {}

  get isBusy(): boolean {
    return this.busy;
  }

  /**
   * Sends up to {@link OPERATIONS_MAXIMUM} operations in one message. Resolves to undefined when they are done,
   * or to the shortfall if the first one does not fit. Rejects if the account rejects the message.
   */
  ask(line: BudgetLine, ...operations: AccountOperation[]): Promise<Shortfall | undefined> {
    // The account would reject the whole message, including operations of other tasks.
    const invalid = operations.find((operation): boolean => !isOperation(operation));
    if (invalid !== undefined) {
      return Promise.reject(inputInvalid('the charged amounts', 'whole numbers, 0 or more', invalid));
    }
    if (line.revision >= this.line.revision) this.line = line;
    const answered = new Promise<Shortfall | undefined>((answer, fail) => {
      this.waiting.push({ operations, answer, fail });
    });
    if (!this.busy) void this.exchange();
    return answered;
  }

  /** Sends all waiting operations. Never rejects: callers of {@link ask} get the errors. */
  private async exchange(): Promise<void> {
    this.busy = true;
    // Operations that are requested at the same time go into one message.
    await Promise.resolve();
    while (this.waiting.length > 0) await this.send(this.takeBatch());
    this.busy = false;
    this.listener.onIdle();
  }

  private takeBatch(): Waiting[] {
    let count = 0;
    const end = this.waiting.findIndex(({ operations }) => (count += operations.length) > OPERATIONS_MAXIMUM);
    return this.waiting.splice(0, end < 0 ? this.waiting.length : end);
  }

  private async send(batch: readonly Waiting[]): Promise<void> {
    const { account, limits, revision } = this.line;
    const { worker, turn, wait } = this.dependencies;
    const operations = batch.flatMap((one) => one.operations);
    const message: AccountExchange = { worker, turn: turn(), limits, revision, operations };
    for (let failures = 1; ; failures += 1) {
      try {
        const { short, left } = await this.tell(account, message);
        this.listener.onAnswer(left);
        let index = 0;
        for (const one of batch) {
          one.answer(short[index]);
          index += one.operations.length;
        }
        return;
      } catch (error) {
        if (isCadreError(error) && error.type === 'InputInvalid') {
          for (const { fail } of batch) fail(error);
          return;
        }
        await wait(backoff(failures, RETRY_INITIAL, RETRY_MAXIMUM));
      }
    }
  }
}
