// The reference pages name every flag, variable, event and reserved name of the code.
import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { BUILT_IN_WORKFLOWS, RESERVED_ACTIVITIES } from '../../src/core/naming/names';

const ROOT = join(__dirname, '..', '..');
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');
const sources = (folder: string): string =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => read(join(folder, name)))
    .join('\n');

/** Returns the distinct first groups of `pattern` in `text`. */
const found = (text: string, pattern: RegExp): string[] => [
  ...new Set([...text.matchAll(pattern)].map(([, group = '']) => group)),
];

test('the pages of commands, errors and sizes are current; if not, run `npm run api-report`', () => {
  // The built commands load with `import()`, so the generator runs outside Jest.
  const script = `require('./scripts/reference-tables').referenceTables(process.cwd())
    .then((pages) => console.log(JSON.stringify([...pages])))`;
  const output = execFileSync(process.execPath, ['-e', script], { cwd: ROOT, encoding: 'utf8' });
  const pages = JSON.parse(output) as [page: string, text: string][];
  expect(pages).toHaveLength(3);
  for (const [page, text] of pages) expect(read(page)).toBe(text);
});

test('docs/reference/commands.md names every flag', () => {
  const flags = found(sources('src/cli') + sources('src/cli-kit'), /'(--[a-z][a-z-]*)[ ']/g);
  expect(flags.length).toBeGreaterThan(40);
  expect(flags.filter((flag) => !read('docs/reference/commands.md').includes(flag))).toEqual([]);
});

test('docs/reference/api/client.md names every event of a task', () => {
  const events = found(read('src/core/event-log/event.ts'), /type: '(\w+)'/g);
  expect(events.length).toBeGreaterThan(50);
  expect(
    events.filter((event) => !read('docs/reference/api/client.md').includes(`type: '${event}'`)),
  ).toEqual([]);
});

test('docs/reference/configuration.md names every field of the configuration', () => {
  const [, fields = ''] =
    /interface CadreConfig [^{]*\{(.*?)^\}/ms.exec(read('src/activities/team/cadre-config.ts')) ?? [];
  const names = found(fields, /^ {2}(\w+)\?:/gm);
  expect(names).toContain('agents');
  expect(
    names.filter((name) => !read('docs/reference/configuration.md').includes(`| \`${name}\` |`)),
  ).toEqual([]);
});

test('docs/reference/configuration.md names every environment variable', () => {
  const variables = found(
    sources('src'),
    /(?:process\.env|environment|env)\['((?:CADRE|TEMPORAL)_[A-Z_]+)'\]/g,
  );
  expect(variables).toContain('CADRE_ARTIFACTS');
  // Variables that Cadre sets for its own processes.
  const internal = ['CADRE_COMPILE'];
  const missing = variables.filter(
    (name) => !read('docs/reference/configuration.md').includes(`\`${name}\``),
  );
  expect(missing.filter((name) => !internal.includes(name))).toEqual([]);
});

test('docs/reference/configuration.md names every reserved name', () => {
  const page = read('docs/reference/configuration.md');
  expect(
    [...RESERVED_ACTIVITIES, ...BUILT_IN_WORKFLOWS].filter((name) => !page.includes(`\`${name}\``)),
  ).toEqual([]);
});
