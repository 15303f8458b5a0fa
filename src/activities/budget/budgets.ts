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
import { CadreError } from '../../core/errors/failures';
import { type Amount, NOTHING } from '../../core/budget/usage';
import type { Charge } from '../calls/charge';
import type { AnyAgent } from '../define-agent';
import { type ReadStored, answerInTime, settlesSoon } from './answer-in-time';
import { type AccountDependencies, LocalAccount, type SendToAccount } from './local-account';
import { type TenantBudget, tenantLine } from './tenant-budget';
import { digest } from '../../util/digest';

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

export class Budgets {
  private readonly accounts = new Map<string, LocalAccount>();
  private readonly settling = new Set<Promise<unknown>>();

  constructor(
    private readonly tell: SendToAccount,
    /** Daily budget of the whole team. */
    private readonly cadre: DailyBudget | undefined,
    private readonly dependencies: AccountDependencies = newDependencies(),
    private readonly tenants?: TenantBudget,
    private readonly readStored?: ReadStored,
  ) {}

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
        await this.reserve(counting, `${step}/step`, { ...NOTHING_SPENT, steps: 1 }, signal, () => undefined);
      },
      reserve: async (id, { unpriced, ...amount }: MaximumCost, name = 'its model') => {
        const limiting = unpriced ? all.find(({ limits }) => limits.microUsd !== undefined) : undefined;
        if (limiting !== undefined) throw priceUnknown(agent, name, limiting);
        const own = `${calls}/${id}`;
        const maximum = { ...amount, steps: 0 };
        if (draws !== undefined && (await draws.draw(all, own, maximum, signal))) return;
        await this.reserve(all, own, maximum, signal, (asked) => {
          void this.settle(asked, own, NOTHING);
        });
      },
      settle: async (id, used, isDeferred) => {
        const own = `${calls}/${id}`;
        if (!draws?.use(own, toSpent(used))) await this.settle(all, own, used, isDeferred);
      },
      flush: () => {
        for (const { account } of all) this.accounts.get(account)?.flush();
      },
    };
  }

  /** Reserves a block in all its accounts. Returns false if one refuses. The caller must settle the block in any case. */
  async reserveBlock(
    { id, lines, size }: BlockBalance & { readonly size: Spent },
    signal: AbortSignal,
  ): Promise<boolean> {
    for (const line of lines) {
      const answer = this.ask(line, { do: 'reserve', id, amount: size, isBlock: true });
      if ((await answerInTime(line.account, answer, signal, this.readStored)) !== undefined) return false;
    }
    return true;
  }

  /** Resolves when all accounts have settled the block. Never rejects. */
  async settleBlock({ id, lines, used, drawn }: BlockBalance): Promise<void> {
    await this.send(lines, { do: 'settle', id, amount: used, keeps: Object.fromEntries(drawn) });
  }

  /** Resolves when the accounts have received the latest costs, or after 2 s. */
  async settled(): Promise<void> {
    for (const account of this.accounts.values()) account.flush();
    await settlesSoon(Promise.all(this.settling));
  }

  /**
   * Reserves `amount` in every account. If that fails, calls `giveBack` with the accounts that have reserved
   * it or may still do so.
   */
  private async reserve(
    lines: readonly BudgetLine[],
    id: string,
    amount: Spent,
    signal: AbortSignal,
    giveBack: (lines: readonly BudgetLine[]) => void,
  ): Promise<void> {
    for (const [index, line] of lines.entries()) {
      const answer = answerInTime(
        line.account,
        this.ask(line, { do: 'reserve', id, amount }),
        signal,
        this.readStored,
      );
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

  private async settle(
    lines: readonly BudgetLine[],
    id: string,
    used: Amount,
    isDeferred = false,
  ): Promise<void> {
    await settlesSoon(this.send(lines, { do: 'settle', id, amount: toSpent(used) }, isDeferred));
  }

  private send(
    lines: readonly BudgetLine[],
    settlement: AccountOperation,
    isDeferred = false,
  ): Promise<unknown> {
    const told = Promise.allSettled(lines.map((line) => this.ask(line, settlement, isDeferred)));
    this.settling.add(told);
    void told.finally(() => this.settling.delete(told));
    return told;
  }

  private ask(
    line: BudgetLine,
    operation: AccountOperation,
    isDeferred = false,
  ): Promise<Shortfall | undefined> {
    const { account } = line;
    let local = this.accounts.get(account);
    if (local === undefined) {
      local = new LocalAccount(line, this.tell, this.dependencies, () => this.accounts.delete(account));
      this.accounts.set(account, local);
    }
    return local.ask(line, operation, isDeferred);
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
