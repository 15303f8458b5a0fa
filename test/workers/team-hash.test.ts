import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { ToolLoopAgent, jsonSchema, tool } from 'ai';
import { z } from 'zod';
import { defineAgent } from '../../src/activities/define-agent';
import { parseIdentity } from '../../src/client/deployment/queue';
import * as cadre from '../../src';
import {
  type AnyAgent,
  bubblewrap,
  commandAgent,
  defineTask,
  fetchTool,
  file,
  fileTools,
  person,
  step,
} from '../../src';
import { resolveConfig } from '../../src/assembly/config';
import { POLICY_FIELDS } from '../../src/core/attempt/policy';
import { findCommonTeam, hasOtherTeam, isSameTeam } from '../../src/core/team/same-team';
import { DEFAULT_FILE_TYPES } from '../../src/core/values/stored-file';
import { researchTeam } from '../../src/entries/research';
import type { PlannedStep } from '../../src/activities/tasks/step';
import { modelAgent } from '../../src/models/model-agent';
import { workerIdentity } from '../../src/workers/build-id';
import { requireModule } from '../../src/workers/compile/load-module';
import { teamHash } from '../../src/workers/hashes/team-hash';

const definition = {
  name: 'clerk',
  description: 'answers',
  input: z.object({ order: z.string() }),
  output: z.string(),
  act: () => 'yes',
};
const clerk = defineAgent(definition);
const other = defineAgent({ ...definition, name: 'other' });
const asked = { name: 'asked', description: 'asks', model: 'ollama/llama3.2', instructions: 'Be brief.' };

test('the hash of a team is the same for equal agents in any order', () => {
  expect(teamHash([clerk, other])).toBe(teamHash([other, defineAgent({ ...definition })]));
});

test('it changes with the plan of a task', () => {
  const task = (plan: () => PlannedStep<string>) =>
    defineTask({ name: 'answer', description: 'answers', input: z.object({}), plan });
  const old = task(() => step(clerk, { order: '1' }));
  expect(teamHash([clerk], [task(() => step(clerk, { order: '2' }))])).not.toBe(teamHash([clerk], [old]));
  expect(teamHash([clerk], [])).toBe(teamHash([clerk]));
});

test.each([
  ['schema', { input: z.object({ order: z.number() }) }],
  ['code', { act: () => 'no' }],
  ['policy', { policy: { startToClose: '1 hour' } }],
] as const)('it changes with the %s of an agent', (_what, change) => {
  expect(teamHash([defineAgent({ ...definition, ...change } as typeof definition)])).not.toBe(
    teamHash([clerk]),
  );
});

test('it changes with the instructions for a model', () => {
  const brief = teamHash([modelAgent(asked)]);
  expect(teamHash([modelAgent({ ...asked })])).toBe(brief);
  expect(teamHash([modelAgent({ ...asked, instructions: 'Be long.' })])).not.toBe(brief);
});

test('the identity of a worker contains the hash, which version 0.1.0 lacks', () => {
  expect(parseIdentity(workerIdentity([clerk]))).toMatchObject({ pid: process.pid, team: teamHash([clerk]) });
  expect(parseIdentity('7@host/0.1.0+bafffdf2')).toEqual({ pid: 7, host: 'host', build: '0.1.0+bafffdf2' });
});

const identify = (...agents: AnyAgent[]): string => teamHash(agents);
const ask = (options: object): AnyAgent => modelAgent({ ...asked, ...options });

describe('after an upgrade', () => {
  const FIXTURE = require.resolve('./hashed-teams.js');
  const teams = require(FIXTURE) as Record<string, (exports: object) => unknown>;

  function hashTeam(name: string): string {
    const environment = jest.replaceProperty(process, 'env', {
      ...process.env,
      CADRE_MODEL: '',
      CADRE_OFFLINE: '',
    });
    const { agents, tasks } = resolveConfig(teams[name]?.({ ...cadre, researchTeam }), __dirname);
    const hash = teamHash(agents, tasks);
    environment.restore();
    return hash;
  }

  afterEach(() => jest.restoreAllMocks());

  // Never change a value: 0.7.0 has computed it for this team under `defineTeam`, and users have stored such hashes.
  describe.each<[string, string]>([
    ['plain agents and a plan', '6d784567f1'],
    ['a model agent with tools', '3ed19b9dee'],
    ['an agent of the AI SDK', '4ed2a610ad'],
    ['a program', '9c39080959'],
    ['the research team', '548f17c0b8'],
    ['the research team with a model', 'f60f2daeea'],
    ['delegates and a file', '6d6e2f0ddb'],
    ['a workspace, memory and undo', '34b7569dc3'],
  ])('the hash of %s', (name, current) => {
    test('is the same', () => {
      expect(hashTeam(name)).toBe(current);
    });

    test("does not depend on Cadre's source text", () => {
      const before = hashTeam(name);
      const written = readFileSync(FIXTURE, 'utf8');
      const toString = Reflect.get(Function.prototype, 'toString');
      jest.spyOn(Function.prototype, 'toString').mockImplementation(function (this: () => void): string {
        const text = toString.call(this);
        return written.includes(text) ? text : `/* rewritten */ ${text}`;
      });
      expect(hashTeam(name)).toBe(before);
    });

    test("does not depend on Cadre's defaults", () => {
      const interval: { default: number } = POLICY_FIELDS['retry.initialInterval'];
      jest.replaceProperty(interval, 'default', 7);
      const types = DEFAULT_FILE_TYPES as string[];
      types.push('image/heic');
      const hash = hashTeam(name);
      types.pop();
      expect(hash).toBe(current);
    });
  });

  test("the loader of TypeScript keeps the text of a user's function", () => {
    const folder = mkdtempSync(join(tmpdir(), 'cadre-hash-'));
    const path = join(folder, 'tool.ts');
    writeFileSync(
      path,
      "import { join } from 'node:path';\nexport const run = async ({ id }: { id?: string }) => join('a', id ?? '');",
    );
    try {
      expect(String((requireModule(path) as { run: () => void }).run)).toBe(
        "async ({ id }) => (0, _nodePath.join)('a', id ?? '')",
      );
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  test('the further digits of a hash that 0.7.0 has stored do not count', () => {
    const stored = ['6d784567f17290de'];
    expect(hasOtherTeam(stored, hashTeam('plain agents and a plan'))).toBe(false);
    expect(hasOtherTeam(stored, hashTeam('a program'))).toBe(true);
  });

  test('a stored hash of 8 digits is of an unknown team, unless the source files differ', () => {
    const hash = hashTeam('plain agents and a plan');
    const hashes = [hash, `${hash}.live.1`, `${hash}.live.2`];
    expect(hashes.map((one) => hasOtherTeam(['7290de0e.live.1'], one))).toEqual([undefined, undefined, true]);
    expect(hasOtherTeam(['7290de0e', hashTeam('a program')], hash)).toBe(true);
  });

  test('source files count if both hashes have them', () => {
    const hash = hashTeam('plain agents and a plan');
    const others = [hash, `${hash}.live.1`, `${hash}.live.2`, `${hash}.replay.1`];
    expect(others.map((one) => isSameTeam(`${hash}.live.1`, one))).toEqual([true, true, false, false]);
  });

  test('workers have a common team only if all have the same hash', () => {
    const hash = hashTeam('plain agents and a plan');
    const lists = [[hash, hash], [hashTeam('a program'), hash], [hash, undefined], []];
    expect(lists.map(findCommonTeam)).toEqual([hash, undefined, undefined, undefined]);
  });
});

const find = { description: 'Finds', input: z.object({ id: z.string() }), run: () => 1 };
const sdkTool = { description: 'Finds', inputSchema: find.input, execute: () => 1 };
const modelObject = { specificationVersion: 'v3', provider: 'openai.chat', modelId: 'gpt-4o' };
const program = { name: 'asked', description: 'runs', command: 'ls', root: '.' };
const server = { url: 'https://example.com/mcp', tools: 'all' };
const withTool = (one: object): AnyAgent => ask({ tools: { one } });
const wrap = (settings: object): AnyAgent =>
  modelAgent({
    name: 'asked',
    description: 'asks',
    agent: new ToolLoopAgent({ model: modelObject as never, ...settings }),
  });

test.each<[string, () => AnyAgent[]]>([
  [
    'an option of a model agent',
    () =>
      [
        {},
        { maxSteps: 5 },
        { stream: false },
        { model: 'ollama/qwen3' },
        { model: modelObject },
        { model: { ...modelObject, modelId: 'gpt-5' } },
        { model: [asked.model, modelObject] },
        { prompt: () => 'a' },
        { compensate: () => undefined },
        { memory: { per: 'user' } },
        { output: z.object({ a: z.string() }) },
        { input: file() },
        { input: file({ accept: ['image/png'] }) },
        { policy: { startToClose: '1h' } },
      ].map(ask),
  ],
  [
    'a tool',
    () =>
      [
        {},
        { run: () => 2 },
        { description: 'Seeks' },
        { input: z.object({ id: z.number() }) },
        { effect: 'read' },
        { input: z.object({ id: z.number().default(1) }) },
        { input: z.object({ id: z.number().default(2) }) },
        { approval: true },
        { approval: () => true },
        { compensate: () => 1 },
        { compensate: () => 2 },
      ].map((change) => withTool({ ...find, ...change })),
  ],
  [
    'a tool with the name of a private option',
    () =>
      ['env', 'getToken'].flatMap((name) =>
        ['a', 'b'].map((description) => ask({ tools: { [name]: { ...find, description } } })),
      ),
  ],
  [
    'a method of a tool',
    () => {
      class One {
        description = 'Finds';
        input = find.input;
        run = (): number => 1;
      }
      class Two {
        description = 'Finds';
        input = find.input;
        run(): number {
          return 2;
        }
      }
      return [new One(), new Two()].map(withTool);
    },
  ],
  [
    'a tool of the AI SDK',
    () =>
      [
        {},
        { execute: () => 2 },
        { needsApproval: true },
        { inputSchema: jsonSchema({ type: 'object' }) },
        { inputSchema: jsonSchema({ type: 'object', required: ['id'] }) },
      ].map((change) => withTool(tool({ ...sdkTool, ...change } as typeof sdkTool))),
  ],
  [
    'an agent of the AI SDK',
    () => [{}, { instructions: 'a' }, { temperature: 1 }, { prepareStep: () => ({}) }].map(wrap),
  ],
  [
    'a built-in tool',
    () =>
      [
        fetchTool(),
        fetchTool({ allow: ['example.com'] }),
        { ...fetchTool(), description: 'Reads' },
        { ...fetchTool(), run: () => 1 },
        fileTools({ root: 'a' }).readFile,
        fileTools({ root: 'b' }).readFile,
        fileTools({ root: 'a' }).listFiles,
      ].map(withTool),
  ],
  [
    'a workspace',
    () =>
      [true, { setup: 'make' }, { sandbox: bubblewrap() }, { sandbox: bubblewrap({ processes: 64 }) }].map(
        (workspace) => ask({ workspace }),
      ),
  ],
  [
    'an MCP server',
    () =>
      [{}, { url: 'https://example.org/mcp' }, { tools: { read: { effect: 'read' } } }].map((change) =>
        ask({ mcp: { one: { ...server, ...change } } }),
      ),
  ],
  [
    'a delegate',
    () =>
      [
        { agents: [clerk] },
        { handoffs: [clerk] },
        { agents: [{ agent: clerk, onFailure: 'return' }] },
        { agents: [defineAgent({ ...definition, act: () => 'no' })] },
      ].map(ask),
  ],
  [
    'a program',
    () =>
      [{}, { command: 'dir' }, { args: ['-l'] }, { args: () => ['-l'] }, { env: { KEY: 'a' } }].map(
        (change) => commandAgent({ ...program, ...change }),
      ),
  ],
  [
    'a copy of a built-in agent',
    () => [
      ask({}),
      { ...ask({}), description: 'b' },
      defineAgent({ ...ask({}), act: () => 'a' }),
      person,
      { ...person, description: 'b' },
    ],
  ],
  [
    'the model of the research team',
    () => ['ollama/a', 'ollama/b'].flatMap((model) => researchTeam(model).slice(0, 1)),
  ],
  [
    'a default that contains a date, next to a random one',
    () =>
      ['gpt-4o-2024-08-06', 'gpt-4.1-2025-04-14'].map((model) =>
        ask({ input: z.object({ id: z.string().default(randomUUID), model: z.string().default(model) }) }),
      ),
  ],
  [
    'an argument that starts with a slash',
    () =>
      ['/review src/a.ts', '/fix lib/a.ts', '/app/a.js', '/app/b.js'].map((arg) =>
        commandAgent({ ...program, args: [arg] }),
      ),
  ],
  [
    'a schema that has a date',
    () => [z.string(), z.number()].map((id) => ask({ input: z.object({ id, at: z.date() }) })),
  ],
])('it changes with %s', (_what, makeAgents) => {
  const hashes = makeAgents().map((agent) => identify(agent));
  expect(hashes).toEqual([...new Set(hashes)]);
  expect(makeAgents().map((agent) => identify(agent))).toEqual(hashes);
});

test.each<[string, (value: string) => AnyAgent]>([
  ['the key of a model object', (key) => ask({ model: { ...modelObject, config: { key } } })],
  ['a key in options', (apiKey) => ask({ providerOptions: { gateway: { apiKey } } })],
  ['a header', (key) => withTool(fetchTool({ headers: { 'https://example.com': { 'x-key': key } } }))],
  ['a variable', (KEY) => commandAgent({ ...program, env: { KEY } })],
  ['the query of a URL', (key) => ask({ mcp: { one: { ...server, url: `${server.url}?key=${key}` } } })],
  ['the password of a URL', (key) => commandAgent({ ...program, args: [`postgres://ada:${key}@db/shop`] })],
  ['the folder of the project', (folder) => withTool(fileTools({ root: `/${folder}` }).readFile)],
  [
    'a folder in arguments',
    (folder) => commandAgent({ ...program, args: [`/${folder}`, `--config=/${folder}/a.json`] }),
  ],
  ['the context of tools', (user) => wrap({ runtimeContext: { user } })],
  ['a random default', () => ask({ input: z.object({ id: z.string().default(randomUUID) }) })],
  ['the time as a default', (day) => ask({ input: z.object({ at: z.string().default(`2026-01-${day}`) }) })],
])('it does not depend on %s', (_what, makeAgent) => {
  expect(identify(makeAgent('11'))).toBe(identify(makeAgent('12')));
});

test('logging a built-in agent does not show the options that the hash reads', () => {
  expect(inspect(commandAgent({ ...program, env: { KEY: 'hunter2' } }), { depth: 9 })).not.toContain(
    'hunter2',
  );
});

test('cycles, endless values and values that throw do not hide a change', () => {
  const cycle: Record<string, unknown> = { big: 1n, symbol: Symbol('a') };
  cycle['self'] = cycle;
  const endless = (): object => ({
    get a() {
      return endless();
    },
    get b() {
      return endless();
    },
  });
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const throws = {
    get field(): never {
      throw new Error('broken');
    },
  };
  const odd = { cycle, endless: endless(), proxy, throws };
  const hashes = [() => 1, () => 2].map((execute) => identify(withTool({ ...sdkTool, a: odd, execute })));
  expect(hashes[0]).not.toBe(hashes[1]);
  expect(identify(defineAgent({ ...definition, settings: [1n as never] }))).toMatch(/^[0-9a-f]+$/);
});
