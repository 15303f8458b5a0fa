import { findKnowledgeTenant } from '../../../../src/core/crdt/tenant-knowledge';
import { RowState, type RowEntry } from '../../../../src/features/batch/core/row-state';
import { resumedEvent } from '../../../../src/features/batch/core/row-snapshots';
import { claimRows } from '../../../../src/features/batch/worker/range-rows';
import { RowRun } from '../../../../src/features/batch/worker/row-run';

jest.mock('../../../../src/features/batch/worker/row-run');

/** The first entry of a row, as 0.7.0 writes it. */
const STARTED: RowEntry = {
  version: 2,
  row: 1,
  at: 0,
  events: [{ type: 'taskStarted', root: 'pay/run/1', goal: 'pay', tenant: 'acme' }],
};
const RESUMED: RowEntry = { ...STARTED, events: [resumedEvent(new RowState([STARTED]).snapshot())] };

/** Returns the tenant whose knowledge the row uses after a worker has claimed it. */
async function claimRow(entry: RowEntry, knowledge?: 'tenant'): Promise<string | undefined> {
  const stored = { earlier: () => undefined, journal: { claim: () => Promise.resolve([entry]) } };
  const dependencies = { request: { batch: { tenant: 'acme', knowledge } } };
  await claimRows(stored as never, [{}], { first: 1 } as never, dependencies as never);
  const [log] = jest.mocked(RowRun).mock.lastCall ?? [];
  expect(log?.state.tenant).toBe('acme');
  return log && findKnowledgeTenant(log.state);
}

test.each([
  ['started', STARTED],
  ['resumed', RESUMED],
])('a row that 0.7.0 has %s uses the same knowledge as its batch', async (_, entry) => {
  expect(await claimRow(entry)).toBeUndefined();
  expect(await claimRow(entry, 'tenant')).toBe('acme');
});
