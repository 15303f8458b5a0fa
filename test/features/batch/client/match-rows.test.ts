import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { matchRows } from '../../../../src/features/batch/client/match-rows';
import { RowMeanings } from '../../../../src/features/batch/client/row-meanings';
import { StoredRows, storeRows } from '../../../../src/features/batch/client/stored-rows';
import { FileArtifactStore } from '../../../../src/storage/artifact-store';

const artifacts = new FileArtifactStore(mkdtempSync(join(tmpdir(), 'match-rows-')));
afterAll(() => rmSync(artifacts.folder, { recursive: true }));

const stored = async (rows: unknown[]) => new StoredRows(artifacts, await storeRows(artifacts, rows));

// `1>2` means that row 1 is now at position 2. `*` marks a changed row.
test.each<[string, unknown[], unknown[], string]>([
  ['equal rows match by occurrence', ['a', 'b', 'a'], ['b', 'a', 'a', 'a'], '1>2 2>1 3>3'],
  ['the order of the columns does not matter', [{ a: 1, b: 2 }], [{ b: 2, a: 1 }], '1>1'],
  ['a column ID is the id', [{ ID: 1, a: 1, b: 1 }], ['x', { ID: 1, a: 2, b: 2 }], '1>2*'],
  ['an empty id matches nothing', [{ id: '', a: 1, b: 1 }], [{ id: '', a: 2, b: 2 }], ''],
  ['content decides between equal ids', [{ id: 1 }], [{ id: 1, a: 2 }, { id: 1 }], '1>2'],
  ['another id is another row', [{ id: 1, a: 1 }], [{ id: 2, a: 1 }], ''],
  [
    'a similar row in the same place is an edit',
    ['x', { a: 1, b: 1 }],
    ['x', 'y', { a: 1, b: 2 }],
    '1>1 2>3*',
  ],
  ['a similar row elsewhere is new', [{ a: 1, b: 1 }, 'x'], ['x', { a: 1, b: 2 }], '2>1'],
])('%s', async (_title, before, given, expected) => {
  const matches = [
    ...(await matchRows(
      await stored(before),
      await stored(given),
      new RowMeanings({ before: {}, given: {} }),
    )),
  ];
  const found = matches.map(([row, { position, changed }]) => `${row}>${position}${changed ? '*' : ''}`);
  expect(found.sort().join(' ')).toBe(expected);
});
