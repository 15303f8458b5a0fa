/** The workflow ids of budget accounts. With encryption, the id of a tenant's account has a hash of its name. */
import type { Client } from '@temporalio/client';
import { tenantAccount } from '../../core/budget/budget';
import { budgetId } from '../../core/naming/names';
import { keyringOf } from '../extensions/extend-client';
import { storedNames } from '../extensions/stored-names';
import { unlessNotFound } from '../connection/grpc-status';

const TENANT = tenantAccount('');
const KNOWN_MAXIMUM = 10_000;

export class AccountIds {
  /** Accounts that do not run under an id from before the encryption. */
  private readonly hashed = new Set<string>();

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  /** Returns the ids that `account` can have. The first one is that of a new account. */
  all(account: string): readonly [string, ...string[]] {
    if (!account.startsWith(TENANT)) return [budgetId(this.cadre, account)];
    const [own, other] = storedNames(this.client, account.slice(TENANT.length));
    return [budgetId(this.cadre, tenantAccount(own)), budgetId(this.cadre, tenantAccount(other))];
  }

  /** Returns the id for messages. An account from before the encryption keeps its id and its usage. */
  async current(account: string): Promise<string> {
    const [own, earlier] = this.all(account);
    if (earlier === undefined || keyringOf(this.client) === undefined || this.hashed.has(account)) return own;
    if (!(await this.isRunning(own)) && (await this.isRunning(earlier))) return earlier;
    if (this.hashed.size >= KNOWN_MAXIMUM) this.hashed.clear();
    this.hashed.add(account);
    return own;
  }

  private async isRunning(id: string): Promise<boolean> {
    const description = await this.client.workflow.getHandle(id).describe().catch(unlessNotFound);
    return description?.status.name === 'RUNNING';
  }
}
