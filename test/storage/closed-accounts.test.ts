import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { newAccount } from '../../src/core/budget/account';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { ClosedAccounts } from '../../src/storage/closed-accounts';

const folder = mkdtempSync(join(tmpdir(), 'cadre-accounts-'));
const store = new FileArtifactStore(folder);
const accounts = new ClosedAccounts(store, 'default', 'cadre');
afterAll(() => rmSync(folder, { recursive: true }));

function closed(account: string, at: number) {
  return { at, state: { ...newAccount(account), refused: at } };
}

test('the last of many states applies, and is found with few reads', async () => {
  for (let at = 1; at <= 40; at += 1) {
    expect(await accounts.write(closed('task.a', at))).toBe(true);
    expect((await accounts.read('task.a'))?.refused).toBe(at);
  }
  const recall = jest.spyOn(store, 'recall');
  await accounts.read('task.a');
  expect(recall.mock.calls.length).toBeLessThanOrEqual(12);
  recall.mockRestore();
  expect(await new ClosedAccounts(store, 'default', 'other').read('task.a')).toBeUndefined();
});

test('a write can be repeated, and a late one does not restore old usage', async () => {
  expect(await accounts.write(closed('task.b', 2))).toBe(true);
  expect(await accounts.write(closed('task.b', 2))).toBe(true);
  expect(await accounts.write(closed('task.b', 1))).toBe(false);
  await Promise.all([5, 9, 3, 7].map((at) => accounts.write(closed('task.b', at))));
  expect((await accounts.read('task.b'))?.refused).toBe(9);
});
