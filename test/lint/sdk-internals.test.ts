// Only a few files may use the private API of Temporal's SDK. src/util/sdk-internals/README.md lists them.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(__dirname, '..', '..');
const DOORS = /^(workflows\/sdk-activator\.ts|core\/time\/sdk-time\.ts|util\/sdk-internals\/.*)$/;
/** Names members in its messages, and reads them from a sample. */
const CHECK = 'workers/checks/check-sdk-members.ts';
const PRIVATE_API = [
  /['"]@temporalio\/[\w-]+\/(?!package\.json)[\w/.-]+['"]/,
  /\b(maybeGetActivator|getActivator|__TEMPORAL_ACTIVATOR__|InternalConnectionLikeSymbol)\b/,
  /\b(getOrCreateBundle|createWorkflowCreator|isolateExecutionTimeout|__temporal_is\w+)\b/,
  /(?<!name: '(Worker\.)?)\b(workflowCreator|__TEMPORAL__)\b/,
  /\bclass\b.*\bextends Worker\b/,
  /import \{[^}]*\b(asyncLocalStorage|msToNumber|msToTs|tsToMs)\b[^}]*\} from '@temporalio\//,
  /\bnew Context\(/,
];

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');
const usesPrivateApi = (code: string): boolean => PRIVATE_API.some((pattern) => pattern.test(code));
const sources = (readdirSync(join(ROOT, 'src'), { recursive: true }) as string[]).filter((file) =>
  /\.tsx?$/.test(file),
);
const doors = sources.filter((file) => DOORS.test(file));

test('no other file uses the private API of the SDK', () => {
  const others = sources.filter((file) => !DOORS.test(file) && file !== CHECK);
  expect(others).toContain('workflows/opaque-ids.ts');
  expect(others.filter((file) => usesPrivateApi(read(`src/${file}`)))).toEqual([]);
  expect(read(`src/${CHECK}`)).not.toMatch(/['"]@temporalio\/\w+\//);
});

test.each([
  "import { x } from '@temporalio/workflow/lib/global-attributes';",
  "require('@temporalio/common/internal/errors')",
  "import { getActivator } from './sdk-activator';",
  "Reflect.get(globalThis, '__TEMPORAL__')",
  '(worker as Hidden).workflowCreator',
  "import { Context, asyncLocalStorage } from '@temporalio/activity';",
])('the search finds %s', (code) => {
  expect(usesPrivateApi(code)).toBe(true);
});

test('the README of sdk-internals lists each of these files, and its functions', () => {
  const page = read('src/util/sdk-internals/README.md');
  const names = doors.flatMap((file) => [
    file.replace(/.*\//, ''),
    ...[...read(`src/${file}`).matchAll(/^export (?:async )?function (\w+)/gm)].map(([, name]) => name),
  ]);
  expect(names).toContain('workerHasActivity');
  expect(names.filter((name) => !page.includes(`${name}\``))).toEqual([]);
});

test('a worker checks each member of the activator that workflows read', () => {
  const door = read('src/workflows/sdk-activator.ts');
  const reads = /getActivator\(\)(?: as unknown as \w+\))?\.(\w+)|\{ ([\w, ]+) \} = getActivator\(\)/g;
  const members = [...door.matchAll(reads)].flatMap(([, one, many = '']) => one ?? many.split(', '));
  expect(members).toEqual(expect.arrayContaining(['sentPatches', 'bufferedSignals']));
  expect(members.filter((member) => !read(`src/${CHECK}`).includes(`'${member}'`))).toEqual([]);
});
