import type { Limits } from '../../core/budget/account';
import type { BudgetLine } from '../../core/budget/budget';
import { BlockAccount } from './block-account';
import type { AccountDependencies, SendToAccount } from './local-account';

/** Number of unused accounts for which the worker remembers what they have left. */
const REMEMBERED_MAXIMUM = 1000;

/** The accounts that a worker is using. */
export class BlockAccounts {
  private readonly accounts = new Map<string, BlockAccount>();
  private readonly lastLeft = new Map<string, Limits>();

  constructor(
    private readonly tell: SendToAccount,
    private readonly dependencies: AccountDependencies,
  ) {}

  of(line: BudgetLine): BlockAccount {
    const { account: name, limits } = line;
    const known = this.accounts.get(name);
    if (known !== undefined) return known;
    const left = this.lastLeft.get(name) ?? limits;
    this.lastLeft.delete(name);
    const account: BlockAccount = new BlockAccount(line, left, this.tell, this.dependencies, () => {
      if (this.accounts.get(name) === account) this.forget(name, account);
    });
    this.accounts.set(name, account);
    return account;
  }

  /** Returns all blocks. Resolves when the accounts have received all costs. Never rejects. */
  flush(): Promise<unknown> {
    return Promise.all([...this.accounts.values()].map((account) => account.flush()));
  }

  private forget(name: string, { left }: BlockAccount): void {
    this.accounts.delete(name);
    const [oldest] = this.lastLeft.set(name, left).keys();
    if (this.lastLeft.size > REMEMBERED_MAXIMUM && oldest !== undefined) this.lastLeft.delete(oldest);
  }
}
