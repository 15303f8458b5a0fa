// All workflows of a worker share one copy of these modules (see `sharedModules` in `workers/bundle/workflow-bundle.ts`).
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const SOURCE = join(__dirname, '..', '..', 'src');

test('no module in a folder `core`, `workflow` or `workflows` has a variable at its top level', () => {
  const files = (readdirSync(SOURCE, { recursive: true }) as string[]).filter((file) =>
    /^(features\/[^/]+\/)?(core|workflows?)\/.*\.ts$/.test(file),
  );
  expect(files).toEqual(expect.arrayContaining(['workflows/index.ts', 'features/batch/workflow/batch.ts']));
  const withState = files.filter((file) =>
    /^(?:export )?(?:let|var) /m.test(readFileSync(join(SOURCE, file), 'utf8')),
  );
  expect(withState).toEqual([]);
});
