// Saves that fail, and undos of saves, on a real server. test/guarantees has the other paths and the crashes.
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Runtime } from '@temporalio/worker';
import { z } from 'zod';
import { type AgentContext, ApplicationFailure, defineTask, defineTeam, modelAgent } from '../../../src';
import { TemporalReplicas } from '../../../src/client/crdt/temporal-replicas';
import { Replica } from '../../../src/knowledge';
import { userKey } from '../../../src/storage/knowledge/user-key';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { storedText } from '../../support/encryption';
import { playing } from '../../support/folders';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { HostedCli } from '../../support/hosted-cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { checkKnowledgeSize } from '../../../src/cli/commands/doctor/knowledge';

type Act = (context: AgentContext) => unknown;
type Steps = [agent: keyof typeof agents, act: Act][];

const model = modelOfFile();
const gates = new Gates();
const acts: Act[] = [];
const undone: string[] = [];
const play = async (input: unknown, context: AgentContext) =>
  (await acts[input as number]?.(context)) ?? null;
const agents = {
  writer: agent('writer', play),
  reader: agent('reader', play),
  booker: agent('booker', play, { compensate: (_, { task }) => void undone.push(task) }),
};
const chat = modelAgent({
  name: 'chat',
  description: 'Chats',
  model: 'openai/gpt-6-luna',
  instructions: 'chat',
  memory: { per: 'user' },
});
const stepsInput = z.array(z.tuple([z.enum(['writer', 'reader', 'booker']), z.number()]));
const work = defineTask({
  name: 'work',
  description: 'Runs its steps in order',
  input: z.object({ steps: stepsInput, hasPivot: z.boolean().optional() }),
  async run({ steps, hasPivot }, { call }) {
    let last: unknown;
    for (const [name, act] of steps) last = await call(agents[name], act);
    return hasPivot ? call(agents.reader, -1, { kind: 'pivot' }) : last;
  },
});
const mapping = defineTask({
  name: 'mapping',
  description: 'Maps rows, and runs a last step',
  input: z.object({ rows: z.array(stepsInput), last: z.number() }),
  run: async ({ rows, last }, { call, map }) => (
    await map(
      work,
      rows.map((steps) => ({ steps })),
    ),
    call(agents.reader, last)
  ),
});
const voting = defineTask({
  name: 'voting',
  description: 'Votes, and runs a last step',
  input: z.object({ ballot: z.number(), last: z.number() }),
  async run({ ballot, last }, { call }) {
    const { choice } = await call([agents.writer, agents.reader], ballot, { choices: ['yes', 'no'] });
    await call(agents.writer, last);
    return choice;
  },
});

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents: [...Object.values(agents), chat], tasks: [work, mapping, voting] });
  cadre = await startServerCadre(team.agents ?? [], { tasks: team.tasks ?? [] });
});
afterAll(() => (gates.openAll(), cadre.close()));

const numbered = (steps: Steps) => steps.map(([name, act]) => [name, acts.push(act) - 1]);
const start = (user: string, steps: Steps, more = {}) =>
  cadre.client.start('work', { steps: numbered(steps), ...more }, { context: { user } as never });
async function run(...given: Parameters<typeof start>) {
  const task = await start(...given);
  await task.result();
  return task;
}
const read = async (act: Act) => (await start('nobody', [['reader', act]])).result();
const countOf = (name: string) => read(({ knowledge }) => knowledge.counter(name).value());
const memoryOf = async (user: string) =>
  Object.fromEntries(
    (await cadre.client.knowledge.per('user', user).read()).crdts.map(({ name, value }) => [name, value]),
  );
const undo = async (id: string) => (await cadre.client.task(id).undo()).result();
const counts =
  (name: string): Act =>
  ({ knowledge }) =>
    [knowledge, knowledge.per('user')].forEach((one) => one.counter(name).increment());
const folder = (): string => Reflect.get(cadre.client.artifacts, 'folder');
async function waitingTask(prefix: string) {
  const find = async () => (await cadre.client.inbox()).find(({ task }) => task.startsWith(prefix));
  await until(async () => (await find()) !== undefined);
  return (await find()) as NonNullable<Awaited<ReturnType<typeof find>>>;
}

async function resultsOf<Row>(batch: AsyncIterable<Row>) {
  const rows: Row[] = [];
  for await (const row of batch) rows.push(row);
  return rows;
}

/** Damages the first record of a user's memory. Returns the function that restores it. */
function damage(user: string): () => void {
  const { cadre: team, temporal } = cadre.client;
  const key = userKey(
    { namespace: temporal.options.namespace, cadre: team, tenant: undefined, field: 'user', id: user },
    '',
  );
  const path = `${folder()}/knowledge/${key}/data/0/1`;
  const content = readFileSync(path);
  rmSync(path);
  writeFileSync(path, '{"private');
  return () => writeFileSync(path, content);
}

test('an undo takes back only what the task has introduced, once, for the team and the user', async () => {
  const write =
    (value: string, added: string[]): Act =>
    ({ knowledge }) => {
      for (const one of [knowledge, knowledge.per('user')]) {
        one.counter('n').increment();
        one.register('r').assign(value);
        one.log('l').append(value);
        for (const element of added) one.set('s').add(element);
      }
    };
  const expectSaved = async (expected: object) => {
    const team = await read(async ({ knowledge }) => ({
      n: await knowledge.counter('n').value(),
      r: await knowledge.register('r').value(),
      l: await knowledge.log('l').values(),
      s: await knowledge.set('s').values(),
    }));
    expect([team, await memoryOf('ada')]).toEqual([expected, expected]);
  };
  const first = await run('ada', [['writer', write('one', ['old'])]]);
  const second = await run('ada', [['booker', write('two', ['old', 'oolong'])]]);
  expect(await second.previewUndo()).toMatchObject({
    undoes: [{ name: 'booker' }, { name: 'booker', subject: 'knowledge' }, { subject: 'memory' }],
    stays: [{ name: 'booker', reason: 'knowledge' }],
  });
  for (const _repeat of [1, 2]) expect(await undo(second.id)).toEqual({ undone: 1, skipped: 0 });
  await expectSaved({ n: 1, r: 'one', l: ['one', 'two'], s: ['old'] });
  expect(storedText(`${folder()}/knowledge`)).not.toContain('oolong');

  await run('ada', [['booker', write('three', ['new'])]]);
  await undo(first.id);
  await expectSaved({ n: 1, r: 'three', l: ['one', 'two', 'three'], s: ['new'] });
});

test('a value that several agents have added stays until its first task is undone', async () => {
  const add: Act = ({ knowledge }) => knowledge.set('repeated').add('x');
  const tasks = [];
  for (const name of ['writer', 'reader', 'writer'] as const)
    tasks.unshift(await run('nobody', [[name, add]]));
  const seen = [];
  for (const { id } of tasks)
    seen.push(await undo(id).then(() => read(({ knowledge }) => knowledge.set('repeated').has('x'))));
  expect(seen).toEqual([true, true, false]);
});

test('an undo writes nothing into a memory that was deleted since', async () => {
  const assign =
    (value: string): Act =>
    ({ knowledge }) => (
      knowledge.per('user').register('r').assign(value), knowledge.per('user').counter('n').increment()
    );
  await run('bob', [['writer', assign('erased')]]);
  const task = await run('bob', [['writer', assign('later')]]);
  await cadre.client.knowledge.per('user', 'bob').delete();
  await undo(task.id);
  expect(await memoryOf('bob')).toEqual({});
});

test('an edit that undoes all turns takes back their facts and tells the model, and one without undo keeps them', async () => {
  const thread = cadre.client.thread('facts', { agent: 'chat', context: { user: 'cy' } as never });
  const say = async (fact: string, options: object) => {
    model.becomes(playing({ chat: [{ name: 'remember', input: { fact } }] }));
    await (await thread.send(fact, options)).result();
  };
  await say('peas', { id: 'm1' });
  await say('peas', { id: 'm2' });
  await say('peanuts', { id: 'm1', replaces: 'm1', undo: 'all' });
  expect(await memoryOf('cy')).toEqual({ facts: ['peanuts'] });
  const note = model.calls.at(-1)?.request.messages[1]?.text;
  expect(note).toMatch(/were undone and have no effect:\n- remember\({"fact":"peas"}\)/);
  expect(note).not.toContain('remain');
  await say('walnuts', { replaces: 'm1' });
  expect(await memoryOf('cy')).toEqual({ facts: ['peanuts', 'walnuts'] });
});

test('a fork runs a map again if its saves were taken back', async () => {
  let tries = 0;
  const last: Act = ({ knowledge }) => {
    if ((tries += 1) === 1) throw ApplicationFailure.nonRetryable('broken');
    return knowledge.counter('forked').value();
  };
  const rows = [1, 2].map(() =>
    numbered([['writer', ({ knowledge }) => knowledge.counter('forked').increment()]]),
  );
  const task = await cadre.client.start('mapping', { rows, last: acts.push(last) - 1 });
  await expect(task.result()).rejects.toThrow('broken');
  expect(
    await cadre.client.task((await cadre.client.fork(task.id, { repeatEffects: true })).id).result(),
  ).toBe(2);
});

describe('after a damaged record', () => {
  async function park(user: string) {
    await run(user, [['writer', counts(user)]]);
    let restore = (): void => undefined;
    const task = await start(user, [
      ['booker', counts(user)],
      ['reader', () => void (restore = damage(user))],
    ]);
    const item = await waitingTask(task.id);
    expect(item).toMatchObject({
      kind: 'parked',
      step: 'knowledge',
      answers: ['retry', 'skip'],
      failure: { type: 'ArtifactMissing' },
    });
    expect(JSON.stringify(item)).not.toContain('private');
    expect(await countOf(user)).toBe(2);
    return { task, restore };
  }

  test('the task waits, the team has its part, and a retry saves the rest once', async () => {
    const { task, restore } = await park('eve');
    await expect(task.resolve('knowledge', 'fail', 'no')).rejects.toThrow('retry or skip');
    restore();
    await task.resolve('knowledge', 'retry');
    await task.result();
    expect([await countOf('eve'), await memoryOf('eve')]).toEqual([2, { eve: 2 }]);
  });

  test('a person can skip the save, and the log does not call it saved', async () => {
    const { task } = await park('fay');
    await task.resolve('knowledge', 'skip', 'lost');
    await task.result();
    const types = [];
    for await (const { type } of task.events()) types.push(type);
    expect(types.filter((type) => /^(remember|save)/.test(type))).toEqual([
      'rememberFailed',
      'saveResolved',
      'rememberFailed',
    ]);
    expect(await countOf('fay')).toBe(2);
  });

  test('a cancellation undoes the task, and takes back the part that was saved', async () => {
    const { task } = await park('gus');
    await task.cancel();
    await expect(task.result()).rejects.toThrow(/cancel/i);
    expect([undone.includes(task.id), await countOf('gus')]).toEqual([true, 1]);
  });

  test('an undo waits, and continues after a retry', async () => {
    const task = await run('hal', [['writer', counts('hal')]]);
    const restore = damage('hal');
    const undoing = await task.undo();
    expect(await waitingTask(undoing.id)).toMatchObject({ step: 'knowledge', undoing: true });
    restore();
    await undoing.resolve('knowledge', 'retry');
    await undoing.result();
    expect([await countOf('hal'), await memoryOf('hal')]).toEqual([0, { hal: 0 }]);
  });

  test('only the affected row of a batch waits, and the undo of the batch takes back all rows', async () => {
    await run('ivy', [['writer', counts('ivy')]]);
    let restore = (): void => undefined;
    const team: Steps = [
      ['writer', ({ knowledge }) => (knowledge.counter('rows').increment(), knowledge.set('batch').add('x'))],
    ];
    const own: Steps = [...team, ['writer', counts('ivy')], ['reader', () => void (restore = damage('ivy'))]];
    const rows = [team, own, team].map((steps) => ({ steps: numbered(steps) }));
    const batch = await cadre.client.batch({
      id: randomUUID(),
      task: 'work',
      rows,
      context: { user: 'ivy' } as never,
    });
    const { task } = await waitingTask(batch.id);
    expect([task, await countOf('rows')]).toEqual([`${batch.id}.row-2`, 3]);
    restore();
    await cadre.client.task(task).resolve('knowledge', 'retry');
    expect((await resultsOf(batch)).map(({ kind }) => kind)).toEqual(['completed', 'completed', 'completed']);
    expect([await countOf('rows'), await countOf('ivy'), await memoryOf('ivy')]).toEqual([3, 2, { ivy: 2 }]);
    await undo(batch.id);
    const left = await read(({ knowledge }) => knowledge.set('batch').values());
    expect([await countOf('rows'), await countOf('ivy'), await memoryOf('ivy'), left]).toEqual([
      0,
      1,
      { ivy: 1 },
      [],
    ]);
  });
});

test('a save finds its outcome after the replica has continued as new', async () => {
  const replicas = new TemporalReplicas(cadre.client.temporal, cadre.client.cadre);
  const message = (id: string) =>
    ({
      version: 1,
      id,
      task: id,
      decisions: [],
      whole: true,
      operations: [{ type: 'orSet', name: 'early', add: id }],
    }) as const;
  await replicas.remember('writer', message('first'));
  await until(async () => typeof (await replicas.confirm('writer', 'first')) === 'object');
  const handle = cadre.client.temporal.workflow.getHandle(`${cadre.client.cadre}.agent.writer`);
  const { runId } = await handle.describe();
  for (let more = 0; (await handle.describe()).runId === runId; more += 1)
    await replicas.remember('writer', message(`more ${more}`));
  expect(await replicas.confirm('writer', 'first')).toMatchObject({ reversals: [{ key: '"first"' }] });
  // During a workflow task, the message could still be in the server's buffer.
  await until(async () => (await replicas.confirm('writer', 'never sent')) === undefined);
  expect((await handle.describe()).memo).toMatchObject({ member: 'writer', lastWrite: expect.any(Array) });
});

// These come last, because they fill the replicas.
describe('if a replica becomes full after the steps', () => {
  const adds =
    (name: string, count: number): Act =>
    ({ knowledge }) => {
      for (let at = 0; at < count; at += 1) knowledge.set(name).add(`${at} ${'x'.repeat(7000)}`);
    };
  const clears =
    (name: string): Act =>
    async ({ knowledge }) => {
      for (const value of await knowledge.set(name).values()) await knowledge.set(name).remove(value);
    };
  const sizeOf = (name: string) => read(async ({ knowledge }) => (await knowledge.set(name).values()).length);
  const waits =
    (gate: string): Act =>
    () => (gates.open(`at ${gate}`), gates.pass(gate));

  test('the task fails and is undone, one past its pivot or at its budget waits, and only the large row of a batch fails', async () => {
    const warn = jest.spyOn(Runtime.instance().logger, 'warn');
    const failing = await start('jo', [
      ['booker', adds('lost', 8)],
      ['writer', counts('jo')],
      ['reader', waits('a')],
    ]);
    const pivoted = await start(
      'kim',
      [
        ['writer', adds('late', 8)],
        ['reader', waits('b')],
      ],
      { hasPivot: true },
    );
    const limitedSteps = numbered([
      ['writer', adds('paid', 8)],
      ['reader', waits('d')],
      ['reader', () => 'continued'],
    ]);
    const limited = await cadre.client.start('work', { steps: limitedSteps }, { budget: { steps: 2 } });
    // The large row ends first, while the range still runs.
    const rows: Steps[] = [
      [['booker', adds('large', 8)]],
      [
        ['booker', adds('small', 1)],
        ['reader', waits('c')],
      ],
    ];
    const batch = await cadre.client.batch({
      id: randomUUID(),
      task: 'work',
      rows: rows.map((steps) => ({ steps: numbered(steps) })),
    });
    const results = resultsOf(batch);
    for (const gate of ['a', 'b', 'c', 'd']) await gates.pass(`at ${gate}`);
    await run(
      'nobody',
      Array.from({ length: 18 }, (_, part) => ['writer', adds(`filler ${part}`, 8)]),
    );
    await until(async () => (await cadre.client.knowledge.check()).agree);

    for (const gate of ['a', 'b', 'c', 'd']) gates.open(gate);
    await expect(failing.result()).rejects.toMatchObject({ type: 'KnowledgeFull' });
    expect([
      undone.includes(failing.id),
      await sizeOf('lost'),
      await countOf('jo'),
      await memoryOf('jo'),
    ]).toEqual([true, 0, 1, {}]);

    expect((await results).toSorted((a, b) => a.row - b.row)).toMatchObject([
      { kind: 'failed', failure: { type: 'KnowledgeFull' } },
      { kind: 'completed' },
    ]);
    expect([undone.includes(`${batch.id}.row-1`), await sizeOf('small'), await sizeOf('large')]).toEqual([
      true,
      1,
      0,
    ]);

    for (const { id } of [pivoted, limited])
      expect(await waitingTask(id)).toMatchObject({ failure: { type: 'KnowledgeFull' } });
    await run('nobody', [
      ['writer', clears('filler 0')],
      ['writer', clears('filler 1')],
    ]);
    await pivoted.resolve('knowledge', 'retry');
    await pivoted.result();
    expect(await sizeOf('late')).toBe(8);
    await limited.resolve('knowledge', 'retry');
    await expect(limited.result()).rejects.toMatchObject({ type: 'BudgetReached' });
    expect(await (await limited.resume({ budget: { steps: 3 } })).result()).toBe('continued');
    expect(await sizeOf('paid')).toBe(8);
    expect(
      warn.mock.calls.map(([message]) => message).filter((message) => message.includes('% full')),
    ).toEqual([
      expect.stringMatching(/^The team's knowledge is \d\d% full .* "filler \d+" \(orSet, .*--clear NAME/),
    ]);
  }, 120_000);

  test('votes and shorter values pass, and only a confirmed --clear empties a log', async () => {
    const { knowledge: shared, temporal, cadre: team } = cadre.client;
    const warn = jest.spyOn(Runtime.instance().logger, 'warn');
    const laptop = Replica.create('laptop');
    laptop.knowledge.register('tickets').assign('a'.repeat(7000));
    // A merge may exceed the limit, which leaves no room even after a shorter value.
    const { bytes = 0, maxBytes = 0 } = (await shared.read('writer')).size ?? {};
    const entries = Math.ceil((maxBytes - bytes) / 7000) + 9;
    for (let entry = 0; entry < entries; entry += 1) laptop.knowledge.log('tickets').append('t'.repeat(7000));
    // Unlike `exchange`, a signal has no time limit. The replica processes it before the next save.
    await new TemporalReplicas(temporal, team).tell('writer', laptop.id, laptop.seen, laptop.delta());

    const vote = async (last: Act) =>
      (
        await cadre.client.start('voting', { ballot: acts.push(() => 'yes') - 1, last: acts.push(last) - 1 })
      ).result();
    // The agent's entry also stores its author.
    const shorter = 'b'.repeat(6970);
    expect(await vote(() => null)).toBe('yes');
    expect(await vote(({ knowledge }) => knowledge.register('tickets').assign(shorter))).toBe('yes');
    expect(warn).toHaveBeenCalledWith(
      expect.stringContaining('copy of a vote was not saved'),
      expect.anything(),
    );
    // The step fails if its worker already knows the new size. Otherwise the save fails.
    const failure = await vote(({ knowledge }) => knowledge.lastWriteMap('votes').set('own/key', 1)).catch(
      (error: { details?: { failed?: { failure: unknown } } }) => error.details?.failed?.failure ?? error,
    );
    expect(failure).toMatchObject({
      type: 'KnowledgeFull',
      message: expect.stringMatching(/no room .*cadre knowledge --clear NAME/),
    });
    await until(async () => (await shared.check()).agree);
    const addFinding = jest.fn();
    await checkKnowledgeSize(temporal, team, addFinding);
    expect(addFinding.mock.calls).toMatchObject([
      [{ kind: 'warning', message: expect.stringContaining('collections: "tickets" (appendLog') }],
    ]);

    await expect(shared.clear('tickets')).rejects.toThrow('appendLog, lwwRegister');
    expect(await shared.clear('@members')).toBeUndefined();
    const home = new TemporaryFolder();
    const cli = new HostedCli(home, { TEMPORAL_ADDRESS: cadre.server.address });
    try {
      const command = ['knowledge', '--clear', 'tickets', '--type', 'appendLog'];
      expect(await cli.json(command)).toMatchObject({ name: 'tickets', entries, cleared: false });
      expect(await cli.json([...command, '--yes'])).toMatchObject({ entries, cleared: true });
    } finally {
      await cli.stop();
      home.remove();
    }
    await shared.exchange(laptop, { agent: 'reader' });
    expect(laptop.knowledge.log('tickets').values()).toEqual([]);
    await run('nobody', [['booker', ({ knowledge }) => knowledge.log('tickets').append('new')]]);
    expect(
      await read(({ knowledge }) =>
        Promise.all([knowledge.log('tickets').values(), knowledge.register('tickets').value()]),
      ),
    ).toEqual([['new'], shorter]);
  }, 120_000);
});
