import { abandonedBlocks } from '../../../../src/features/batch/worker/abandoned-blocks';
import type { RowEntry } from '../../../../src/features/batch/core/row-state';
import type { BlockNotes } from '../../../../src/core/budget/block-notes';
import { StoredRange } from '../../../../src/features/batch/storage/stored-range';
import { MemoryArtifacts } from '../../../../src/testing/memory-artifacts';

const COST = { tokens: 10, microUsd: 5, calls: 1, steps: 0 };
const entry = (blocks: BlockNotes): RowEntry => ({ version: 2, row: 1, at: 0, events: [], blocks });
const OPENED = entry({ block: { kind: 'opened', lines: [] } });
const USED = entry({ call: { kind: 'used', block: 'block', amount: COST } });

test.each([
  ['the same generation', 0],
  ['an earlier generation', 2],
])('a replaced worker of %s cannot draw from a block that its successor has found', async (_, generation) => {
  const artifacts = new MemoryArtifacts();
  const { journal } = new StoredRange(artifacts, 'batch', 0, 0);
  await journal.append(JSON.stringify(OPENED));
  await journal.append(JSON.stringify(USED));

  const next = new StoredRange(artifacts, 'batch', 0, generation);
  const claimed = (await next.journal.claim()) as RowEntry[];
  // The history was read before the last call.
  const blocks = await abandonedBlocks(next, claimed, generation === 0 ? [] : [OPENED]);
  expect(blocks).toMatchObject([{ id: 'block', used: COST }]);
  await expect(journal.append(JSON.stringify(USED))).rejects.toThrow('taken over');
});
