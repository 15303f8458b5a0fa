// All workflows of a worker share one copy of these modules (see `sharedModules` in `workers/workflow-bundle.ts`).
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const SOURCE = join(__dirname, '..', '..', 'src');

test.each(['core', 'workflows'])('no module in src/%s has a variable at its top level', (folder) => {
  const files = (readdirSync(join(SOURCE, folder), { recursive: true }) as string[]).filter((file) =>
    file.endsWith('.ts'),
  );
  expect(files.length).toBeGreaterThan(10);
  const withState = files.filter((file) =>
    /^(?:export )?(?:let|var) /m.test(readFileSync(join(SOURCE, folder, file), 'utf8')),
  );
  expect(withState).toEqual([]);
});
