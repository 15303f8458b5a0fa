/** Budget accounts that a worker asks before agents make calls or start steps. */
import { randomUUID } from 'node:crypto';
import {
  type AccountOperation,
  type MaximumCost,
  NOTHING_SPENT,
  type Shortfall,
  type Spent,
} from '../../core/budget/account';
import type { BlockBalance } from '../../core/budget/block-notes';
import {
  type BudgetLine,
  CADRE_ACCOUNT,
  type DailyBudget,
  agentAccount,
  budgetReached,
  dailyLine,
} from '../../core/budget/budget';
import { type Envelope, idempotencyKey } from '../../core/attempt/envelope';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { orAborted } from '../../core/time/or-aborted';
import type { Amount } from '../../core/budget/usage';
import type { Charge } from '../calls/charge';
import type { AnyAgent } from '../define-agent';
import { type ReadStored, SETTLING_MAXIMUM, answerInTime, settlesSoon } from './answer-in-time';
import { type AccountDependencies, LocalAccounts, type SendToAccount } from './local-account';
import { type TenantBudget, tenantLine } from './tenant-budget';
import { digest } from '../../util/digest';
import { within } from '../../util/waiting';
import { type PostToAccount, PostedCosts } from './posted-costs';
import { WorkflowBusy } from '../../core/task/tickets';

/** Time in ms for the server to say whether a silent account has a worker. After that, the server counts as the cause. */
const WORKER_CHECK_TIME_LIMIT = 10_000;

/**
 * Makes the dependencies of accounts with a new worker id. An account ignores messages of a worker that
 * arrive out of order, so each sender needs its own id.
 */
function newDependencies(): AccountDependencies {
  let turn = 0;
  return {
    worker: randomUUID(),
    turn: () => (turn += 1),
    wait: (milliseconds) => new Promise((resolve) => void setTimeout(resolve, milliseconds).unref()),
  };
}

/** Accounts that pay for the calls and the step of one attempt. */
export interface StepCharge extends Charge {
  /** Counts the step once over all its attempts. Throws the errors of {@link reserve}. */
  begin(): Promise<void>;
}

/** Blocks from which the calls of a batch row can draw their cost. */
export interface Draws {
  /** Returns false if the call must make an ordinary reservation. */
  draw(lines: readonly BudgetLine[], call: string, amount: Spent, signal: AbortSignal): Promise<boolean>;
  /** Replaces a draw with the cost of its call. Returns false if no open block has the draw. */
  use(call: string, amount: Spent): boolean;
}

export interface BusyAccount {
  readonly account: string;
  /** Time in ms that the reservation has waited. */
  readonly waited: number;
  /** True if the account has a worker, but has not even said that it is busy. */
  readonly isSilent: boolean;
}

/** Called while an account has no room for a reservation. Returns the failure that ends the wait. */
export type OnBusy = (busy: BusyAccount) => Error | undefined;

export class Budgets {
  private readonly accounts: LocalAccounts;
  private readonly posted: PostedCosts;
  private readonly settling = new Set<Promise<unknown>>();
  private isStopping = false;

  constructor(
    tell: SendToAccount,
    /** Daily budget of the whole team. */
    private readonly cadre: DailyBudget | undefined,
    dependencies: AccountDependencies = newDependencies(),
    private readonly tenants?: TenantBudget,
    private readonly readStored?: ReadStored,
    /** Returns true if no worker can answer for an account. */
    private readonly isUnserved?: (account: string) => Promise<boolean>,
  ) {
    this.accounts = new LocalAccounts(tell, dependencies);
    this.posted = new PostedCosts(dependencies);
  }

  /**
   * Returns the accounts that pay for an attempt of `agent`, in the order in which they are asked: those of
   * the task, its parent tasks, the tenant, the agent and the team. Undefined if no budget applies. Tasks and
   * tenants do not pay for compensations, because a used-up budget must not prevent them.
   * `signal` aborts when the attempt ends.
   */
  openCharge(
    agent: Pick<AnyAgent, 'name' | 'budget'>,
    envelope: Envelope,
    signal: AbortSignal,
    draws?: Draws,
    onBusy?: OnBusy,
  ): StepCharge | undefined {
    const { lines = [] } = envelope.kind === 'undo' ? {} : (envelope.budget ?? {});
    const tenant = envelope.kind === 'undo' ? undefined : tenantLine(this.tenants, envelope.tenant);
    const daily = [
      tenant,
      dailyLine(agentAccount(agent.name), agent.budget),
      dailyLine(CADRE_ACCOUNT, this.cadre),
    ];
    const all = [...lines, ...daily.filter((line) => line !== undefined)];
    if (all.length === 0) return undefined;
    const step = hash(idempotencyKey(envelope));
    const calls = hash(`${step}/${agent.name}`);
    return {
      begin: async () => {
        if (envelope.kind !== 'act') return;
        const counting = all.filter(({ limits }) => limits.steps !== undefined);
        // This is never given back, because another attempt of the same step may be under way.
        await this.reserve(
          counting,
          `${step}/step`,
          { ...NOTHING_SPENT, steps: 1 },
          { signal, onBusy },
          () => undefined,
        );
      },
      reserve: async (id, { unpriced, ...amount }: MaximumCost, name = 'its model') => {
        const limiting = unpriced ? all.find(({ limits }) => limits.microUsd !== undefined) : undefined;
        if (limiting !== undefined) throw priceUnknown(agent, name, limiting);
        const own = `${calls}/${id}`;
        const maximum = { ...amount, steps: 0 };
        if (draws !== undefined && (await draws.draw(all, own, maximum, signal))) return;
        await this.reserve(all, own, maximum, { signal, onBusy }, (asked) => this.release(asked, own));
      },
      settle: async (id, used, isDeferred) => {
        const own = `${calls}/${id}`;
        const amount = toSpent(used);
        if (draws?.use(own, amount)) return;
        await settlesSoon(this.settle(all, { do: 'settle', id: own, amount }, isDeferred));
      },
      flush: () => this.accounts.flush(all.map(({ account }) => account)),
    };
  }

  /** Reserves a block in all its accounts. Returns false if one refuses. The caller must settle the block in any case. */
  async reserveBlock(
    { id, lines, size }: BlockBalance & { readonly size: Spent },
    signal: AbortSignal,
  ): Promise<boolean> {
    for (const line of lines) {
      const block: AccountOperation = { do: 'reserve', id, amount: size, isBlock: true };
      // If the account is busy, the rows ask for themselves, because they know how long they can wait.
      const short = await this.askInTime(line, block, signal, () => new WorkflowBusy(line.account));
      if (short !== undefined) return false;
    }
    return true;
  }

  /** Resolves when all accounts have settled the block. Never rejects. */
  async settleBlock({ id, lines, used, drawn }: BlockBalance): Promise<void> {
    await this.settle(lines, { do: 'settle', id, amount: used, keeps: Object.fromEntries(drawn) });
  }

  /** Resolves when the accounts have received the latest costs, or after `timeLimit` ms. */
  async settled(timeLimit = SETTLING_MAXIMUM): Promise<void> {
    this.accounts.flush();
    await within(Promise.all(this.settling), timeLimit);
  }

  /** Call this when the worker stops polling. From then on, costs also go through `post`. */
  beginStop(post: PostToAccount): void {
    this.isStopping = true;
    this.posted.begin(post);
  }

  /** Call this when all attempts have ended. Takes at most `timeLeft` ms or 2 s, and then retries nothing. */
  async close(timeLeft: number): Promise<void> {
    const half = Math.min(timeLeft, SETTLING_MAXIMUM) / 2;
    await this.settled(half);
    await this.posted.close(this.accounts, half);
  }

  /**
   * Reserves `amount` in every account. If that fails, calls `giveBack` with the accounts that have reserved
   * it or may still do so.
   */
  private async reserve(
    lines: readonly BudgetLine[],
    id: string,
    amount: Spent,
    { signal, onBusy }: { readonly signal: AbortSignal; readonly onBusy: OnBusy | undefined },
    giveBack: (lines: readonly BudgetLine[]) => void,
  ): Promise<void> {
    for (const [index, line] of lines.entries()) {
      const answer = this.askInTime(line, { do: 'reserve', id, amount }, signal, onBusy);
      const short = await answer.catch((error: unknown) => {
        // The account handles messages in order, so this also cancels a reservation that it has not handled
        // yet.
        giveBack(lines.slice(0, index + 1));
        throw error;
      });
      if (short === undefined) continue;
      giveBack(lines.slice(0, index));
      throw budgetReached(short);
    }
  }

  private async askInTime(
    line: BudgetLine,
    operation: AccountOperation,
    signal: AbortSignal,
    onBusy: OnBusy | undefined,
  ): Promise<Shortfall | undefined> {
    const { account } = line;
    const began = performance.now();
    let wasBusy = false;
    let isWaiting = true;
    const findBusyFailure = (): Error | undefined =>
      onBusy?.({ account, waited: performance.now() - began, isSilent: !wasBusy });
    const answer = new Promise<Shortfall | undefined>((resolve, reject) => {
      const noteBusy = (): void => {
        wasBusy = true;
        const failure = isWaiting ? findBusyFailure() : undefined;
        if (failure !== undefined) reject(failure);
      };
      this.accounts.ask(line, operation, { onBusy: noteBusy }).then(resolve, reject);
    });
    try {
      return await answerInTime(account, answer, signal, this.readStored, () => this.isStopping);
    } catch (error) {
      const isLate = isCadreError(error) && error.type === 'NoWorker';
      if (!isLate) throw error;
      // An account that has answered others during this wait has a worker.
      const hasWorker = wasBusy || (await this.isOnlySlow(account, signal));
      if (hasWorker) throw findBusyFailure() ?? error;
      throw error;
    } finally {
      isWaiting = false;
    }
  }

  /** Returns true if a silent account will answer later, because its workers or the server are only overloaded. */
  private async isOnlySlow(account: string, signal: AbortSignal): Promise<boolean> {
    // A stopping worker hands the attempt back in any case.
    if (this.isUnserved === undefined || this.isStopping) return false;
    const check = this.isUnserved(account).catch(() => false);
    const isUnserved = await within(orAborted(check, signal), WORKER_CHECK_TIME_LIMIT);
    return isUnserved !== true;
  }

  /** Is not posted early like a cost: the call may reserve under the same id again, so the order matters. */
  private release(lines: readonly BudgetLine[], id: string): void {
    for (const line of lines) void this.send(line, { do: 'settle', id, amount: NOTHING_SPENT });
  }

  /** Resolves when each account has answered, or Temporal has stored the cost for it. Never rejects. */
  private async settle(
    lines: readonly BudgetLine[],
    cost: AccountOperation,
    isDeferred = false,
  ): Promise<void> {
    await Promise.all(
      lines.map((line) => this.posted.deliver(line, cost, this.send(line, cost, isDeferred))),
    );
  }

  private send(line: BudgetLine, settlement: AccountOperation, isDeferred = false): Promise<unknown> {
    const told = this.accounts.ask(line, settlement, { isDeferred }).catch(() => undefined);
    this.settling.add(told);
    void told.finally(() => this.settling.delete(told));
    return told;
  }
}

function toSpent({ tokens, microUsd, calls }: Amount): Spent {
  return { tokens, microUsd, calls, steps: 0 };
}

function hash(text: string): string {
  return digest(text, 32);
}

function priceUnknown(
  { name }: Pick<AnyAgent, 'name'>,
  model: string,
  { account }: Pick<BudgetLine, 'account'>,
): CadreError {
  // The server may be a proxy for a paid model, so only the user can say that it is free.
  const hint = model.startsWith('compatible/')
    ? `. If the server is your own, use the free provider llamacpp, ollama, vllm or lmstudio. Otherwise set CADRE_PRICES to a file with US dollars per million tokens, such as {"models":{"${model}":{"input":0.4,"output":1.2}}}`
    : '';
  return new CadreError(
    'PriceUnknown',
    `The budget ${account} limits money, but the price of ${model} is unknown (agent "${name}")${hint}`,
  );
}
