/**
 * The states with which the budget accounts of tasks were closed: the records `accounts/HASH/1`, `/2` and so on.
 *
 * 1. The numbers have no gaps, and the last record applies.
 * 2. A state never follows a later one, so a worker that has stalled cannot restore old usage.
 */
import type { AccountState } from '../core/budget/account';
import type { ClosedAccount } from '../core/budget/closed-account';
import { digest } from '../util/digest';
import type { ArtifactStore } from './artifact-store';
import { findLastRecord } from './records/find-last-record';
import { fromRecord, toRecord } from './records/record-list';

export class ClosedAccounts {
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly namespace: string,
    private readonly cadre: string,
  ) {}

  /** Teams that run the same batch share its root, but each has a separate account. */
  folderOf(account: string): string {
    return `accounts/${digest(`${this.namespace}\n${this.cadre}\n${account}`, 32)}`;
  }

  async read(account: string): Promise<AccountState | undefined> {
    return (await this.findLast(account)).last?.state;
  }

  /** Returns false if the store has a later state. Safe to repeat. */
  async write(closed: ClosedAccount): Promise<boolean> {
    const { account } = closed.state;
    const text = JSON.stringify(closed.state);
    let { count, last } = await this.findLast(account);
    while (JSON.stringify(last?.state) !== text || (last?.at ?? 0) < closed.at) {
      if (last !== undefined && last.at >= closed.at) return false;
      count += 1;
      const name = `${this.folderOf(account)}/${count}`;
      last = fromRecord<ClosedAccount>(await this.artifacts.record(name, toRecord(closed)));
    }
    return true;
  }

  /** Most accounts have no record or one. The account of a thread may have one per turn. */
  private async findLast(account: string): Promise<{ count: number; last: ClosedAccount | undefined }> {
    const read = (number: number): Promise<Uint8Array | undefined> =>
      this.artifacts.recall(`${this.folderOf(account)}/${number}`);
    const first = await read(1);
    if (first === undefined) return { count: 0, last: undefined };
    const { number, value } = await findLastRecord({ number: 1, value: first }, read);
    return { count: number, last: fromRecord<ClosedAccount>(value) };
  }
}
