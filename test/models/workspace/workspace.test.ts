import { z } from 'zod';
import {
  ApplicationFailure,
  defineAgent,
  defineTask,
  defineTeam,
  folder,
  mergeFolders,
  modelAgent,
  openFolder,
  storeFolder,
} from '../../../src';
import { callTask } from '../../../src/testing';
import { type Move, bash, playing, readTree, storeTree, write } from '../../support/folders';
import { TemporaryFolder } from '../../support/temporary-folder';
import { MODEL, artifacts, coder, useStage, withoutRecords } from './stage';
import { REFUSE_ALL } from '../../support/refuse-all';

const { model, work } = useStage();
const disk = TemporaryFolder.ofEachTest();
const use = (name: string, input: object = {}) => ({ name, input });
const edit = (path: string, old: string, replacement: string) =>
  use('edit_file', { path, old, new: replacement });
const has = (text: string) => expect.stringContaining(text);

test('the tools of one answer run in order, and the first version stays unchanged', async () => {
  const repo = await storeTree(artifacts, { 'run*': 'a\r\nb\r\n', gone: '' });
  const calls = [
    write('/workspace/d/x', 'one'),
    bash('sleep 0.1; cat d/x > y; rm gone; mkdir e'),
    edit('y', 'one', '$&two'),
    edit('run', 'a\nb', 'a\nc'),
    use('read_file', { path: 'y' }),
    use('search_files', { text: 'ONE' }),
    use('list_files'),
  ];
  const { result, tree, seen } = await work(coder('a'), repo, { a: [calls, 'Fixed'] });
  expect(result).toBe('Fixed');
  expect(tree).toEqual({ 'run*': 'a\r\nc\r\n', 'd/x': 'one', y: '$&two', 'e/': '' });
  expect(seen.slice(4)).toEqual([has('$&two'), has('d/x:1: one'), has('d/\nd/x\ne/\nrun\ny')]);
  expect(await readTree(artifacts, repo)).toEqual({ 'run*': 'a\r\nb\r\n', gone: '' });
});

test('the model reads why a call changed nothing', async () => {
  disk.write('.gitignore', '*.log');
  const start = await storeFolder(artifacts, disk.path);
  const { seen, tree } = await work(coder('a'), start, {
    a: [
      [write('a', 'x x'), bash('echo 1 > b.log; mkdir .git; echo 1 > .git/config; printf "\\0" > zero')],
      [
        write('../x', ''),
        write('.git/x', ''),
        write('a/b', ''),
        write('c.log', ''),
        edit('a', 'x', 'y'),
        edit('a', 'z', 'y'),
        use('read_file', { path: 'zero' }),
        use('read_file', { path: 'none' }),
      ],
    ],
  });
  expect(seen.slice(2)).toEqual(
    [
      'leads out',
      'outside .git',
      'Expected a to be a folder',
      'is ignored',
      '2 times',
      'does not contain',
      'not a text',
      'does not exist',
    ].map(has),
  );
  expect(tree).toEqual({ '.gitignore': '*.log', a: 'x x', zero: '\0' });
});

test('an answer follows `output`, and a workspace can start empty', async () => {
  const agent = modelAgent({
    name: 'a',
    description: 'a',
    model: MODEL,
    instructions: 'a',
    output: z.object({ count: z.number().transform((n) => n + 1) }),
    workspace: true,
  });
  expect(await work(agent, { ignored: '' }, { a: [write('x', '1'), '{"count":1}'] })).toMatchObject({
    result: { count: 2 },
    tree: { x: '1' },
  });
});

test('what the model reads there is untrusted for its other tools, which get the version', async () => {
  const sent: string[] = [];
  const send = {
    description: 'Sends',
    input: z.object({}),
    trusted: true,
    run: async (_: unknown, context: Parameters<typeof readX>[0]) => sent.push(await readX(context)),
  };
  const { seen, tree } = await work(
    coder('a', {}, { tools: { send } }),
    {},
    { a: [[use('send'), write('x', '1')], bash('echo 2 > x'), [use('send'), write('y', '')]] },
    { answers: REFUSE_ALL },
  );
  expect(sent).toEqual(['1']);
  expect(seen[3]).toContain('A person refused');
  expect(tree).toEqual({ x: '2\n', y: '' });
});

async function readX(context: { workspace?: Parameters<typeof openFolder>[1] }): Promise<string> {
  return String(await (await openFolder(artifacts, context.workspace as never)).read('x'));
}

describe('delegates', () => {
  const lines = (...changed: string[]) =>
    ['1', '2', '3', '4'].map((line, at) => changed[at] || line).join('\n');

  test('work on copies, and their changes are merged; the caller sees neither folder nor version', async () => {
    const lead = coder(
      'lead',
      {},
      { agents: [coder('one'), coder('two', { from: () => undefined }, { input: z.object({}) })] },
    );
    const { tree, seen } = await work(
      lead,
      { f: lines() },
      {
        lead: [[use('one'), use('two'), edit('f', '2', 'lead')], bash('cat f > copy')],
        one: [edit('f', '1', 'one'), 'first'],
        two: [[edit('f', '4', 'two'), bash('cat f > seen')], 'second'],
      },
    );
    const merged = lines('one', 'lead', '', 'two');
    expect(tree).toEqual({ f: merged, copy: merged, seen: lines('', 'lead', '', 'two') });
    expect(seen.slice(0, 2)).toEqual([has('first'), has('second')]);
    expect(seen.join()).not.toContain('sha256');
    expect(model.calls[0]?.request.tools.find(({ name }) => name === 'one')?.input).toMatchObject({
      properties: {},
    });
    expect(JSON.stringify(model.calls[0]?.request.tools)).not.toContain('repo');
  });

  test('report a conflict in the order of the answer', async () => {
    const lead = coder('lead', {}, { agents: [coder('one'), coder('two')] });
    const { tree, seen } = await work(
      lead,
      { f: 'a\n' },
      {
        lead: [[use('two'), use('one')], bash('cat f'), write('f', 'd\n')],
        one: [write('f', 'b\n')],
        two: [bash('sleep 0.2'), write('f', 'c\n')],
      },
    );
    expect(tree).toEqual({ f: 'd\n' });
    expect(seen.slice(0, 3)).toEqual([
      expect.not.stringContaining('CONFLICT'),
      expect.stringMatching(/CONFLICT.* one\..*edit them: f\./),
      has('<<<<<<< workspace\nc\n=======\nb\n>>>>>>> one'),
    ]);
  });

  test('that fail leave no change', async () => {
    const fail = {
      description: 'Fails',
      input: z.object({}),
      run: () => Promise.reject(ApplicationFailure.nonRetryable('broken')),
    };
    const lead = coder(
      'lead',
      {},
      { agents: [{ agent: coder('one', {}, { tools: { fail } }), onFailure: 'return' }, coder('two')] },
    );
    const { tree, seen } = await work(
      lead,
      {},
      { lead: [[use('one'), use('two')]], one: [write('x', ''), use('fail')], two: [write('y', '')] },
      { full: true },
    );
    expect(tree).toEqual({ y: '' });
    expect(seen[0]).toContain('It has changed nothing in the workspace');
  });

  test('cannot replace the files by those of another folder', async () => {
    const inner = coder('inner', { from: () => undefined }, { input: z.unknown() });
    const outer = defineAgent({
      name: 'outer',
      description: 'outer',
      input: z.object({}),
      output: z.unknown(),
      agents: [inner],
      act: (_input, { call }) => call(inner, {}),
    });
    const lead = coder('lead', { from: () => undefined }, { agents: [outer] });
    await expect(
      work(lead, {}, { lead: [write('x', ''), use('outer')], inner: [write('y', '')] }),
    ).rejects.toThrow(/changes of outer would be lost.*descend from another folder/);
  });

  test('an agent without a workspace hands the files on, and fails if it would lose changes', async () => {
    function runTriage(move: Move, options: object = {}): ReturnType<typeof work> {
      const triage = modelAgent({
        name: 'triage',
        description: 'triage',
        model: MODEL,
        instructions: 'triage',
        agents: [coder('helper')],
        handoffs: [coder('last')],
        ...options,
      });
      const moves = {
        lead: [write('x', ''), use('transfer_to_triage')],
        triage: [use('helper'), use('transfer_to_last')],
        helper: [move],
        last: [write('y', '')],
      };
      return work(coder('lead', {}, { handoffs: [triage] }), {}, moves);
    }
    const change = write('z', '');
    expect((await runTriage(use('list_files'))).tree).toEqual({ x: '', y: '' });
    await expect(runTriage(change)).rejects.toThrow('Add `workspace: {}` to the agent "triage"');
    expect((await runTriage(change, { workspace: {} })).tree).toEqual({ x: '', y: '', z: '' });
  });

  test.each([
    ['with a workspace', coder('next'), { x: '', y: '' }],
    [
      'without one',
      defineAgent({
        name: 'next',
        description: 'next',
        input: z.unknown(),
        output: z.string(),
        act: () => 'handed',
      }),
      { x: '' },
    ],
  ])('a handoff to an agent %s keeps the files', async (_what, next, tree) => {
    const moves = { lead: [write('x', ''), use('transfer_to_next')], next: [write('y', ''), 'handed'] };
    const done = await work(coder('lead', {}, { handoffs: [next] }), {}, moves);
    expect([done.result, done.tree]).toEqual(['handed', tree]);
  });
});

test('`run` merges versions in a step, which fails at a conflict', async () => {
  const [one, two] = [coder('one'), coder('two')];
  const both = defineTask({
    name: 'both',
    description: 'Runs two coders',
    input: z.object({ repo: folder() }),
    async run({ repo }, { call }) {
      const done = await Promise.all([call(one, { repo }), call(two, { repo })]);
      return call(mergeFolders, { base: repo, versions: done.map(({ workspace }) => workspace) });
    },
  });
  const options = () => ({
    config: defineTeam({ agents: [one, two, mergeFolders], tasks: [both] }),
    artifacts: withoutRecords(),
  });
  const repo = await storeTree(artifacts, {});
  model.becomes(playing({ one: [write('a', '1')], two: [write('b', '2')] }));
  expect(await readTree(artifacts, await callTask('both', { repo }, options()))).toEqual({ a: '1', b: '2' });
  model.becomes(playing({ one: [write('a', '1')], two: [write('a', '2')] }));
  await expect(callTask('both', { repo }, options())).rejects.toThrow(
    '`versions[1]` is in conflict with the versions before it: a',
  );
});

test.each<[object, string, object?]>([
  [{ sandbox: 'bubblewrap' }, '`workspace.sandbox`'],
  [{ network: true }, 'the default sandbox has no network'],
  [{ network: 'setup', sandbox: () => undefined }, 'there is no `setup`'],
  [{ timeLimit: '2h' }, 'up to one hour'],
  [{ setUp: 'x' }, 'got `setUp`'],
  [{ rights: { effect: 'write' } }, 'got `effect`'],
  [{}, "without the names of the workspace's tools", { agents: [coder('bash')] }],
])('the option %j is refused', (workspace, message, more = {}) => {
  expect(() => coder('a', workspace, more)).toThrow(message);
});

test('a function that returns no folder fails the step before a model is called', async () => {
  await expect(work(coder('a', { from: () => './repo' as never }), {}, {})).rejects.toThrow(
    'returns a stored folder',
  );
  expect(model.calls).toEqual([]);
});
