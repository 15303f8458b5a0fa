import { readFileSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { apiReference } from '../../scripts/api-reference';

const ROOT = join(__dirname, '..', '..');
const pages: Map<string, string> = apiReference(ROOT);

test('the API reference is current; if not, run `npm run api-report`', () => {
  const outdated = [...pages].filter(([page, text]) => readFileSync(join(ROOT, page), 'utf8') !== text);
  expect(outdated.map(([page]) => page)).toEqual([]);
  const written = [...pages.keys()].map((page) => basename(page));
  expect(readdirSync(join(ROOT, 'docs/reference/api')).filter((name) => !written.includes(name))).toEqual([]);
});

test('the API reference has comments, examples and options, but no private members or paths', () => {
  const main = pages.get('docs/reference/api/cadre.md');
  expect(main).toContain('## function defineTeam\n\nDefines a team');
  expect(main).toContain("```typescript\nexport default defineTeam({ cadre: 'travel'");
  expect(main).toContain('/** Name of the team. Default `cadre`. */\n  cadre?: string;');
  expect([...pages.values()].join('')).not.toMatch(/^ +private |import\("\.|\{@link/m);
});

test('the declarations list the start by name first', () => {
  const client = readFileSync(join(ROOT, 'dist/assembly/cadre-client.d.ts'), 'utf8');
  expect(/^ +start\b.*/m.exec(client)?.[0]).toContain('start<Task extends TypedTask');
});

test('the reference of `cadre` begins with a plain model agent', () => {
  const [, first] = pages.get('docs/reference/api/cadre.md')?.split('\n## ') ?? [];
  expect(first).toMatch(/^function modelAgent\n\nDefines an agent that uses a model\. /);
});

test('a union keeps the members that follow a comment', () => {
  const aliases = [...pages.values()].join('').match(/(?<=^```typescript\n)type [^]*?(?=\n```$)/gm) ?? [];
  expect(aliases.find((code) => code.startsWith('type ScriptedReply '))).toContain("readonly kind: 'error';");
  expect(aliases.filter((code) => !code.endsWith(';')).map((code) => code.split(' ')[1])).toEqual([]);
});
