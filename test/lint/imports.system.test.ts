// Writes forbidden imports and a cycle of type imports, and checks that the linter reports them.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { TemporaryFolder } from '../support/temporary-folder';

const root = join(__dirname, '..', '..');

/** Layer, and the module that it imports. */
type Import = readonly [layer: string, specifier: string];

const FORBIDDEN: readonly Import[] = [
  ['core', '../workflows/task'],
  ['core', '../client/connection'],
  ['core', '../models/cost/prices'],
  ['core', '../index'],
  ['core', '../client'],
  ['core', '../testing'],
  ['core/breaker', '../../workflows/task'],
  ['core/breaker', '../../client'],
  ['core', 'node:fs'],
  ['core', 'fs/promises'],
  ['core', '../../scripts/prepare'],
  ['features/thread/transport', 'ai'],
  ['features/thread/transport', '../http/chat-handler'],
  ['core', '@temporalio/workflow'],
  ['workflows', '../activities/attempt'],
  ['workflows', '../storage/folders'],
  ['workflows', 'node:crypto'],
  ['workflows/task', '../../storage/folders'],
  ['workflows/task', 'node:crypto'],
  ['workflows', '@temporalio/activity'],
  ['storage', '../activities/attempt'],
  ['knowledge', '../client/temporal-replicas'],
  ['knowledge', 'node:crypto'],
  ['knowledge', '@temporalio/common'],
  ['activities', '../workers/runtime'],
  ['activities', '../client/connection'],
  ['activities', '../workflows/messages'],
  ['activities', '../models/cost/prices'],
  ['activities', '../client'],
  ['activities', '../workers'],
  ['activities', '../features/research'],
  ['models', '../workers/runtime'],
  ['models', '../client'],
  ['models', '../testing'],
  ['models', '../cli'],
  ...['board', 'jobs', 'memory', 'rules', 'steering', 'workspace', 'sdk-agent'].flatMap(
    (folder): Import[] => [
      ['models/loop', `../${folder}/file`],
      ['models/call', `../${folder}/file`],
    ],
  ),
  ['models/loop', '../open-parts'],
  ['models/loop', '../../client'],
  ['client', '../activities/attempt'],
  ['client', '../workflows/task'],
  ['client', '../models/cost/prices'],
  ['client', '../workers'],
  ['client', '../workflows'],
  ['client', '../testing'],
  ['client', '@temporalio/worker'],
  ['workers', '../cli/output'],
  ['workers', '../entries/lambda'],
  ['workers', '../workflows/task'],
  ['workers', '../cli'],
  ['workers', '../testing'],
  ['workers', '../workflows'],
  ['workers/election', '../../workflows/task'],
  ['workers/election', '../../cli'],
  ['testing', '../cli/output'],
  ['format', '../cli/output'],
  ['format', '../storage/folders'],
  ['format', 'node:util'],
  ['workers', '../client'],
  ['workers', '.'],
  ['client', './index'],
  ['workflows/task', '../index'],
  ['util', '../storage/folders'],
  ['assembly', '../cli/output'],
  ['assembly', '../features/batch/cli/batch'],
  ...['core', 'workflows', 'util', 'storage', 'activities', 'models', 'client', 'workers', 'format'].flatMap(
    (layer): Import[] => [
      [layer, '../features/batch/core/batch'],
      [layer, '../assembly/cadre-client'],
    ],
  ),
  ['client/task', '../../features/batch/client'],
  ['features/batch/core', '../storage/journal'],
  ['features/batch/core', '../../../util/digest'],
  ['features/batch/core', 'node:fs'],
  ['features/batch/workflow', '../worker/row-run'],
  ['features/batch/workflow', '../../thread/client/thread'],
  ['features/batch/workflow', 'node:crypto'],
  ['features/batch/storage', '../client'],
  ['features/batch/client', '../worker/row-run'],
  ['features/batch/client', '../workflow/batch'],
  ['features/batch/client/rows', '../../../../activities/saga/pin'],
  ['features/batch/client', '../../../workflows/task/task'],
  ['features/batch/worker', '../cli/batch'],
  ['features/batch/worker', '../workflow/batch'],
  ['features/batch/format', 'node:util'],
  ['features/lambda/worker', '../../../cli/output'],
  ['features/research/worker', '../../../workers/runtime'],
  ['features/workbench/server', '../../../cli/session'],
  ['features/workbench/browser', '../../../workers/runtime'],
  ['features/workbench/browser', 'node:fs'],
  ['features/thread/http', '../worker/end-turn'],
  ['features/thread/http', '../../../models/cost/prices'],
  ['features/thread/http', '@temporalio/worker'],
  ['features/batch/worker', '../../evaluation/core/judge-task'],
  ['features/undo/client/selection', '../../../bulk/client/retry'],
  ['features/thread/client', '../../job/client'],
  ['features/dev-server/cli', '../../../features/lambda/cli/deploy'],
  ['features/batch/cli', '../../../cli/command-table'],
  ['features/batch/cli/rows', '../../../../cli/commands/run'],
  ['features/workbench', '../../cli/command-table'],
  ['cli-kit', '../cli/command-table'],
  ['cli-kit/task', '../../features/workbench/cli/page'],
  ['cli-kit', '../features/batch/client'],
  ...['core', 'workflows', 'util', 'storage', 'activities', 'models', 'client', 'workers', 'format'].map(
    (layer): Import => [layer, '../cli-kit/output'],
  ),
  ['assembly', '../cli-kit/output'],
  ['testing', '../cli-kit/output'],
  ...['core', 'workflow', 'storage', 'client', 'worker', 'format', 'http', 'server'].map(
    (layer): Import => [`features/batch/${layer}`, '../../../cli-kit/output'],
  ),
];

const ALLOWED: readonly Import[] = [
  ['core', './names'],
  ['core/breaker', '../names'],
  ['core', '@temporalio/common'],
  ['workflows', '../core/naming/names'],
  ['activities', '../storage/folders'],
  ['models', '../activities/schemas/validate'],
  ['models', '@modelcontextprotocol/client'],
  ['client', '../workflows/messages'],
  ['workers', '../client/connection'],
  ['format', '../core/naming/names'],
  ['format', '../client/breaker/breakers'],
  ['features/workbench/server', '../../../assembly/cadre-client'],
  ['features/thread/http', '../client/thread'],
  ['features/batch/workflow', '../../../workflows/messages'],
  ['features/batch/client', '../../../workflows/messages'],
  ['features/evaluation/client', '../../batch/client'],
  ['features/batch/worker', '../../../activities/local-run/local-run'],
  ['assembly', '../features/batch/worker/range-activity'],
  ['storage', '../util/digest'],
  ['workers/election', '../../client/connection'],
  ['cli-kit', '../assembly/cadre-client'],
  ['cli', '../cli-kit/output'],
  ['cli', '../features/batch/cli/batch'],
  ['features/batch/cli', '../../../cli-kit/output'],
  ['features/undo/cli', '../../batch/cli/batch'],
];

const planted = [...FORBIDDEN, ...ALLOWED].map(([layer, specifier], index) => ({
  layer,
  specifier,
  file: join('src', layer, `planted-import-${index}.ts`),
}));
const patching = ['src/workflows/task/planted-patch.ts', 'src/features/batch/workflow/planted-patch.ts'];
/** Code that breaks the table of layers without an import declaration. */
const DISORDERED: readonly (readonly [file: string, text: string])[] = [
  ['src/features/batch/cli/planted-dynamic.ts', "void import('../../undo/cli/undo.js');"],
  ['src/features/batch/cli/planted-export.ts', "export * from '../../undo/cli/undo';"],
  ['src/features/unlisted/core/planted-feature.ts', 'export const value = 1;'],
  ['src/unlisted/planted-layer.ts', 'export const value = 1;'],
  ['src/core/planted-require.ts', "require('../util/digest');"],
  ['src/core/planted-type.ts', "export type Digest = typeof import('../util/digest');"],
];
const circle = ['a', 'b'].map((name) => join('src', 'core', `planted-circle-${name}.ts`));
// A change in the real src/ would make `npm start` in another test rebuild dist/, which all tests use.
const project = new TemporaryFolder();
let refused: Set<string>;
let circular: Set<string>;

beforeAll(() => {
  for (const file of ['.oxlintrc.json', 'scripts/lint/check-imports.js', 'scripts/lint/layers.js'])
    project.write(file, readFileSync(join(root, file), 'utf8'));
  for (const [file, text] of DISORDERED) project.write(file, text);
  for (const { specifier, file } of planted) {
    const text = `import { something } from '${specifier}';\nexport const used = something;\n`;
    project.write(file, text);
  }
  for (const [index, file] of circle.entries()) {
    const other = index === 0 ? 'b' : 'a';
    const text = `import type { Other } from './planted-circle-${other}';\nexport type Other${index} = Other;\n`;
    project.write(file, text);
  }
  for (const file of patching)
    project.write(file, "import { patched } from '@temporalio/workflow';\npatched('id');\n");
  const oxlint = join(root, 'node_modules', '.bin', 'oxlint');
  const files = [
    ...planted.map(({ file }) => file),
    ...circle,
    ...patching,
    ...DISORDERED.map(([file]) => file),
  ];
  const { stdout } = spawnSync(oxlint, ['-f', 'unix', ...files], { cwd: project.path, encoding: 'utf8' });
  const filesWith = (rule: string): Set<string> =>
    new Set(
      stdout
        .split('\n')
        .filter((line) => line.includes(rule))
        .map((line) => line.split(':')[0] ?? ''),
    );
  refused = new Set([...filesWith('no-restricted-imports'), ...filesWith('cadre(layers)')]);
  circular = filesWith('no-cycle');
});

afterAll(() => project.remove());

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

test.each(patching)('%s may not bypass the table of patches', (file) => {
  expect(refused).toContain(file);
});

test.each(DISORDERED)('%s breaks the table of layers: %s', (file) => {
  expect(refused).toContain(file);
});

test('two files may not import types from each other', () => {
  expect([...circular].sort()).toEqual(circle);
});
