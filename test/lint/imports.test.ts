// Adds forbidden imports and a cycle of type imports to the code, and checks that the linter reports them.
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const root = join(__dirname, '..', '..');

/** Layer, and the module that it imports. */
type Import = readonly [layer: string, specifier: string];

const FORBIDDEN: readonly Import[] = [
  ['core', '../workflows/task'],
  ['core', '../client/connection'],
  ['core', '../models/prices'],
  ['core', '../index'],
  ['core', '../client'],
  ['core', '../testing'],
  ['core/breaker', '../../workflows/task'],
  ['core/breaker', '../../client'],
  ['core', 'node:fs'],
  ['core', '@temporalio/workflow'],
  ['workflows', '../activities/attempt'],
  ['workflows', '../storage/folders'],
  ['workflows', 'node:crypto'],
  ['workflows/batch', '../../storage/folders'],
  ['workflows/batch', 'node:crypto'],
  ['workflows', '@temporalio/activity'],
  ['storage', '../activities/attempt'],
  ['knowledge', '../client/temporal-replicas'],
  ['knowledge', 'node:crypto'],
  ['knowledge', '@temporalio/common'],
  ['activities', '../workers/config'],
  ['activities', '../client/connection'],
  ['activities', '../workflows/messages'],
  ['activities', '../models/prices'],
  ['activities', '../client'],
  ['activities', '../workers'],
  ['activities', '../research/agents'],
  ['models', '../research/agents'],
  ['research', '../workers/config'],
  ['models', '../workers/config'],
  ['models', '../client'],
  ['models', '../testing'],
  ['models', '../cli'],
  ['client', '../activities/attempt'],
  ['client', '../workflows/task'],
  ['client', '../models/prices'],
  ['client', '../workers'],
  ['client', '../workflows'],
  ['client', '../testing'],
  ['client', '@temporalio/worker'],
  ['workers', '../cli/output'],
  ['workers', '../lambda/lambda-worker'],
  ['lambda', '../cli/output'],
  ['workers', '../workflows/task'],
  ['workers', '../cli'],
  ['workers', '../testing'],
  ['workers', '../workflows'],
  ['workers/server', '../../workflows/task'],
  ['workers/server', '../../cli'],
  ['testing', '../cli/output'],
  ['format', '../cli/output'],
  ['format', '../storage/folders'],
  ['format', 'node:util'],
  ['ui/server', '../../cli/session'],
  ['ui/page', '../../workers/config'],
  ['testing', '../cli'],
  ['http', '../workers/config'],
  ['http', '../models/prices'],
  ['http', '@temporalio/worker'],
];

const ALLOWED: readonly Import[] = [
  ['core', './names'],
  ['core/breaker', '../names'],
  ['core', '@temporalio/common'],
  ['workflows', '../core/names'],
  ['activities', '../storage/folders'],
  ['models', '../activities/validate'],
  ['models', '@modelcontextprotocol/client'],
  ['client', '../workflows/messages'],
  ['workers', '../client/connection'],
  ['format', '../core/names'],
  ['format', '../client/breakers'],
  ['ui/server', '../../client/cadre-client'],
  ['workers', '../client'],
  ['http', '../client/cadre-client'],
  ['workers/server', '../../client/connection'],
];

const planted = [...FORBIDDEN, ...ALLOWED].map(([layer, specifier], index) => ({
  layer,
  specifier,
  file: join('src', layer, `planted-import-${index}.ts`),
}));
const circle = ['a', 'b'].map((name) => join('src', 'core', `planted-circle-${name}.ts`));
let refused: Set<string>;
let circular: Set<string>;

beforeAll(() => {
  for (const { specifier, file } of planted) {
    const text = `import { something } from '${specifier}';\nexport const used = something;\n`;
    writeFileSync(join(root, file), text);
  }
  for (const [index, file] of circle.entries()) {
    const other = index === 0 ? 'b' : 'a';
    const text = `import type { Other } from './planted-circle-${other}';\nexport type Other${index} = Other;\n`;
    writeFileSync(join(root, file), text);
  }
  const oxlint = join(root, 'node_modules', '.bin', 'oxlint');
  const files = [...planted.map(({ file }) => file), ...circle];
  const { stdout } = spawnSync(oxlint, ['-f', 'unix', ...files], { cwd: root, encoding: 'utf8' });
  const filesWith = (rule: string): Set<string> =>
    new Set(
      stdout
        .split('\n')
        .filter((line) => line.includes(rule))
        .map((line) => line.split(':')[0] ?? ''),
    );
  refused = filesWith('no-restricted-imports');
  circular = filesWith('no-cycle');
});

afterAll(() => {
  for (const file of [...planted.map((one) => one.file), ...circle])
    rmSync(join(root, file), { force: true });
});

function isRefused(layer: string, specifier: string): boolean {
  const found = planted.find((one) => one.layer === layer && one.specifier === specifier);
  return refused.has(found?.file ?? '');
}

test.each(FORBIDDEN)('%s may not import %s', (layer, specifier) => {
  expect(isRefused(layer, specifier)).toBe(true);
});

test.each(ALLOWED)('%s may import %s', (layer, specifier) => {
  expect(isRefused(layer, specifier)).toBe(false);
});

test('two files may not import types from each other', () => {
  expect([...circular].sort()).toEqual(circle);
});
