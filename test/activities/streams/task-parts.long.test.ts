// Reads the parts of tasks on a real server: live, late, from every cursor, and after the stream is lost.
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { defineAgent, modelAgent } from '../../../src';
import type { PartsOptions } from '../../../src/client/streams/task-parts';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { TaskPart } from '../../../src/core/streams/part';
import type { FileArtifactStore } from '../../../src/storage/artifact-store';
import { streamName } from '../../../src/storage/streams/stream-name';
import type { Script, ScriptedModel } from '../../../src/testing/scripted-model';
import { startModel } from '../../models/scripted';
import { step } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { shownParts } from '../../support/shown-parts';

const common = {
  description: 'an agent',
  instructions: 'Do what the step says.',
  model: 'anthropic/asked',
  policy: { retry: { initialInterval: '10ms' } },
} as const;
const tools = {
  look: { description: 'looks', input: z.object({}), effect: 'read', run: () => 'a lamp' },
  pay: { description: 'pays', input: z.object({ sum: z.number() }), approval: true, run: () => 'paid' },
} as const;
const counter = defineAgent({
  name: 'counter',
  description: 'counts',
  input: z.object({}),
  output: z.string(),
  act: (_input, { stream }) => (stream('1 '), stream('2'), 'two'),
});

let model: ScriptedModel;
let cadre: ServerCadre;
beforeAll(async () => {
  model = await startModel();
  cadre = await startServerCadre(
    [
      modelAgent({
        name: 'clerk',
        ...common,
        tools,
        agents: [{ agent: counter, allowWritesAfterUntrusted: true }],
      }),
      modelAgent({ name: 'quiet', ...common, tools, stream: false }),
      modelAgent({ name: 'desk', ...common, handoffs: [modelAgent({ name: 'expert', ...common })] }),
    ],
    { settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: 100 }] },
  );
});
afterAll(async () => {
  await cadre.close();
  await model.close();
});

function start(script: Script, agent = 'clerk', id?: string): Promise<TaskHandle> {
  model.becomes(script);
  model.calls.length = 0;
  return cadre.client.start({ goal: 'to stream', plan: { steps: [step('a', agent)] } }, id ? { id } : {});
}

/** Returns all parts, and gives `answer` to each question. */
async function partsOf(task: TaskHandle, options: PartsOptions = {}, answer?: string): Promise<TaskPart[]> {
  const parts: TaskPart[] = [];
  for await (const part of task.parts(options)) {
    parts.push(part);
    if (part.type === 'question' && answer)
      await task.answer(part.step, answer, { hash: part.hash, by: 'Ann' });
  }
  return parts;
}

function streamFile(id: string): string {
  const { artifacts, temporal } = cadre.client;
  return join((artifacts as FileArtifactStore).folder, 'streams', streamName(temporal.options.namespace, id));
}

describe('a step with a broken answer, a tool, an approval and a delegate', () => {
  const script: Script = ({ turn }) => {
    if (turn === 1)
      return {
        kind: 'answer',
        reasoning: 'Hm, well.',
        text: 'I look.',
        toolCalls: [{ name: 'look', input: {} }],
      };
    if (turn === 2)
      return { kind: 'answer', text: 'I pay.', toolCalls: [{ name: 'pay', input: { sum: 3 } }] };
    if (turn === 3) return { kind: 'answer', toolCalls: [{ name: 'counter', input: {} }] };
    if (broke) return { kind: 'answer', text: 'It is all done.', pace: 25 };
    broke = true;
    return { kind: 'answer', text: 'wrong '.repeat(50), pace: 10, cut: { after: 1500 } };
  };
  let broke = false;
  const expected = [
    'a started',
    'a reasoning Hm, well.',
    'a text I look.',
    'a calls look {}',
    'a look: "a lamp"',
    'a text I pay.',
    'a calls pay {"sum":3}',
    'a asks about pay',
    'a pay: "paid"',
    'a calls counter {}',
    'a.counter started',
    'a.counter text 1 2',
    'a.counter completed',
    'a counter: "two"',
    'a text It is all done.',
    'a completed',
  ];
  let task: TaskHandle;
  let live: TaskPart[];
  beforeAll(async () => {
    task = await start(script);
    live = await partsOf(task, {}, 'yes');
  });

  test('gives each part once and in order, and discards the half answer', () => {
    expect(shownParts(live)).toEqual(expected);
    expect(live.filter(({ type }) => type === 'reset')).toHaveLength(1);
    expect(live.some((part) => part.type === 'text' && part.text.includes('wrong'))).toBe(true);
  });

  test('gives the same to a reader that comes after the end', async () => {
    expect(shownParts(await partsOf(task))).toEqual(expected);
  });

  test('continues after every cursor', async () => {
    for (const [index, { cursor }] of live.entries()) {
      const rest = await partsOf(task, { from: cursor });
      expect(shownParts([...live.slice(0, index + 1), ...rest])).toEqual(expected);
      expect(rest).toHaveLength(live.length - index - 1);
    }
  });

  test('refuses a changed cursor, and the cursor of another task', async () => {
    const { cursor = '' } = live[2] ?? {};
    const invalid = { type: 'InputInvalid' };
    for (const from of ['', 'x', `1${cursor}`])
      await expect(partsOf(task, { from })).rejects.toMatchObject(invalid);
    await expect(partsOf(cadre.client.task('other'), { from: cursor })).rejects.toMatchObject(invalid);
  });

  test('keeps the marks of the stream out of its calls', async () => {
    expect(JSON.stringify(await task.calls('a'))).not.toContain('streamed');
  });

  test('ignores repeated lines, and a superseded attempt that still writes', async () => {
    const lines = (await readFile(streamFile(task.id), 'utf8')).split('\n').filter(Boolean);
    const items = [{ type: 'text', id: 'zombie', at: 0, text: 'boo' }];
    const zombie = JSON.stringify({
      ...JSON.parse(lines.find((line) => line.includes('wrong')) ?? ''),
      items,
    });
    const changed = lines.flatMap((line) =>
      line.includes('"retry":2') ? [line, zombie, line] : [line, line],
    );
    await writeFile(streamFile(task.id), `${changed.join('\n')}\n`);
    const parts = await partsOf(task);
    expect(shownParts(parts)).toEqual(expected);
    expect(JSON.stringify(parts)).not.toContain('boo');
    await writeFile(streamFile(task.id), `${lines.join('\n')}\n`);
  });

  test('gives whole answers if any one line is lost', async () => {
    const lines = (await readFile(streamFile(task.id), 'utf8')).split('\n').filter(Boolean);
    const answers = (shown: string[]): string[] =>
      shown.filter((one) => /^a (text|reasoning|calls)/.test(one));
    for (const lost of lines.keys()) {
      await writeFile(streamFile(task.id), `${lines.toSpliced(lost, 1).join('\n')}\n`);
      expect(answers(shownParts(await partsOf(task))).sort()).toEqual(answers(expected).sort());
    }
  });

  test('gives a reset and the recorded parts after the stream has expired', async () => {
    await rm(streamFile(task.id));
    // The text of `context.stream` and the result of a delegate are not recorded calls.
    const recorded = expected
      .filter((one) => one !== 'a.counter text 1 2')
      .map((one) => (one === 'a counter: "two"' ? 'a counter: undefined' : one))
      .sort();
    expect(shownParts(await partsOf(task)).sort()).toEqual(recorded);
    for (const [index, { cursor }] of live.entries()) {
      const rest = await partsOf(task, { from: cursor });
      expect(shownParts([...live.slice(0, index + 1), ...rest]).sort()).toEqual(recorded);
      if (index !== 5) continue;
      expect(rest[0]).toMatchObject({ type: 'reset', step: 'a' });
      expect(await partsOf(task, { from: rest[2]?.cursor })).toEqual(rest.slice(3));
    }
  });
});

test('the records complete a stream that lacks any one item, or all items from any one', async () => {
  const task = await start(({ turn }) =>
    turn === 1 ? { kind: 'answer', text: 'I look.', toolCalls: [{ name: 'look', input: {} }] } : 'A lamp.',
  );
  const expected = shownParts(await partsOf(task)).sort();
  expect(expected).toEqual(expect.arrayContaining(['a look: "a lamp"', 'a text A lamp.']));
  const entries = (await readFile(streamFile(task.id), 'utf8')).split('\n').filter(Boolean);
  const lines = entries
    .map((line) => JSON.parse(line) as { items: unknown[] })
    .flatMap((entry) => entry.items.map((item) => JSON.stringify({ ...entry, items: [item] })));
  for (const lost of lines.keys()) {
    for (const left of [lines.toSpliced(lost, 1), lines.slice(0, lost)]) {
      await writeFile(streamFile(task.id), `${left.join('\n')}\n`);
      expect(shownParts(await partsOf(task)).sort()).toEqual(expected);
    }
  }
});

const pays: Script = ({ turn }) =>
  turn === 1
    ? { kind: 'answer', text: 'I pay.', toolCalls: [{ name: 'pay', input: { sum: 3 } }] }
    : 'Not paid.';

test('a refused call has an error', async () => {
  const shown = shownParts(await partsOf(await start(pays), {}, 'no'));
  expect(shown).toContain('a pay failed: A person refused this call of the tool pay');
});

test('an agent with `stream: false` stores nothing, and shows only its output', async () => {
  const task = await start(pays, 'quiet');
  const shown = shownParts(await partsOf(task, {}, 'no'));
  expect(shown).toEqual(['a started', 'a asks', 'a text Not paid.', 'a completed']);
  expect(existsSync(streamFile(task.id))).toBe(false);
});

test('a handoff is marked, and its answer comes once', async () => {
  const script: Script = ({ tools: [tool] }) =>
    tool === undefined ? 'Hello.' : { kind: 'answer', toolCalls: [{ name: tool.name, input: {} }] };
  const parts = await partsOf(await start(script, 'desk'));
  expect(parts).toContainEqual(expect.objectContaining({ agent: 'expert', caller: 'a', handoff: true }));
  expect(shownParts(parts).filter((one) => one.includes('Hello'))).toEqual(['a.expert text Hello.']);
});

test('a store that cannot be written fails no task, and the answer arrives whole', async () => {
  await mkdir(dirname(streamFile('down')), { recursive: true });
  await mkdir(streamFile('down'));
  const task = await start(() => 'Good day.', 'clerk', 'down');
  expect(shownParts(await partsOf(task))).toEqual(['a started', 'a text Good day.', 'a completed']);
  expect(await task.result()).toEqual({ a: 'Good day.' });
});

test('a cancellation ends the parts while the model still writes', async () => {
  const task = await start(() => ({
    kind: 'answer',
    text: 'word '.repeat(50),
    cut: { after: 1500, how: 'hang' },
  }));
  let last: TaskPart | undefined;
  for await (last of task.parts()) if (last.type === 'text') await task.cancel();
  expect(last).toMatchObject({ type: 'step', state: 'cancelled' });
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(await partsOf(task, { from: last?.cursor })).toEqual([]);
});

test('a cancellation after the pivot does not end the parts', async () => {
  model.becomes(() => 'Shipped.');
  const task = await cadre.client.startSaga({
    name: 'order',
    steps: [
      { id: 'pay', agent: 'counter', input: {}, kind: 'pivot' },
      { id: 'ship', agent: 'clerk', approval: {} },
    ],
  });
  const parts: TaskPart[] = [];
  for await (const part of task.parts()) {
    parts.push(part);
    if (part.type !== 'question') continue;
    await task.cancel();
    await task.answer(part.step, 'yes', { hash: part.hash });
  }
  expect(shownParts(parts).slice(-2)).toEqual(['ship text Shipped.', 'ship completed']);
});

test('a reader continues after every cursor of a task that has continued as new', async () => {
  const steps = Array.from({ length: 24 }, (_, index) => ({ id: `s${index}`, agent: 'counter', input: {} }));
  const task = await cadre.client.startSaga({ name: 'long', steps });
  const live = await partsOf(task);
  const types: string[] = [];
  for await (const { type } of task.events()) types.push(type);
  expect(types).toContain('continuedAsNew');
  const expected = steps.flatMap(({ id }) => [`${id} started`, `${id} text 1 2`, `${id} completed`]);
  for (const [index, { cursor }] of live.entries())
    expect(shownParts([...live.slice(0, index + 1), ...(await partsOf(task, { from: cursor }))])).toEqual(
      expected,
    );
});

test('a reader waits for a task only if it asks for that', async () => {
  const waiting = partsOf(cadre.client.task('later'), { waitForTask: true });
  await expect(partsOf(cadre.client.task('later'))).rejects.toMatchObject({ type: 'TaskNotFound' });
  await start(() => 'Good day.', 'clerk', 'later');
  expect(shownParts(await waiting)).toContain('a text Good day.');
});
