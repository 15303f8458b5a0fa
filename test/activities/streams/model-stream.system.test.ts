// Clients read the text that agents stream, on a real server.
import { temporal } from '@temporalio/proto';
import { z } from 'zod';
import { defineAgent, modelAgent } from '../../../src';
import type { StreamedText } from '../../../src/client/streams/task-stream';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { Script, ScriptedModel } from '../../../src/testing/scripted-model';
import { startModel } from '../../models/scripted';
import { step } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** Text that is streamed but is not in any output. */
const CANARY = 'canary-9f3b7c';
const described = { description: 'an agent', instructions: 'Do what the step says.' } as const;

let model: ScriptedModel;
let cadre: ServerCadre;
beforeAll(async () => {
  model = await startModel();
  cadre = await startServerCadre([
    modelAgent({ name: 'asker', model: 'openai/asked', ...described, tools: { look: lookTool() } }),
    modelAgent({ name: 'other', model: 'anthropic/asked', ...described }),
    defineAgent({
      name: 'fails-once',
      description: 'says which attempt it is',
      input: z.unknown(),
      output: z.unknown(),
      policy: { retry: { initialInterval: '10ms' } },
      act: async (_input, { attempt, stream }) => {
        // The attempt ends right after its only text.
        stream(`attempt ${attempt}: ${CANARY}\n`);
        if (attempt === 1) throw new Error('once');
        return 'done';
      },
    }),
  ]);
});
afterAll(async () => {
  await cadre.close();
  await model.close();
});

function lookTool() {
  return { description: 'looks', input: z.object({}), effect: 'read' as const, run: () => 'nothing' };
}

async function started(script: Script, steps: readonly ReturnType<typeof step>[]): Promise<TaskHandle> {
  model.becomes(script);
  model.calls.length = 0;
  return cadre.client.start({ goal: 'to stream', plan: { steps } });
}

async function collected(task: TaskHandle): Promise<StreamedText[]> {
  const seen: StreamedText[] = [];
  for await (const one of task.stream()) seen.push(one);
  return seen;
}

const textOf = (seen: readonly StreamedText[], of: string): string =>
  seen.flatMap(({ step: id, text }) => (id === of ? [text] : [])).join('');

/** Returns the whole history of a task as the server stores it. */
async function historyOf(task: TaskHandle | undefined): Promise<string> {
  const history = await cadre.client.temporal.workflow.getHandle(task?.id ?? '').fetchHistory();
  return Buffer.from(temporal.api.history.v1.History.encode(history).finish()).toString('latin1');
}

test('text is shown while the model writes it, and is not in the history', async () => {
  const words = Array.from({ length: 100 }, (_, index) => `word${index}`);
  const text = [...words.slice(0, 50), CANARY, ...words.slice(50)].join(' ');
  const task = await started(
    ({ turn }) =>
      turn === 1
        ? { kind: 'answer', text, pace: 30, toolCalls: [{ name: 'look', input: {} }] }
        : { kind: 'answer', text: 'It is done.', pace: 300 },
    [step('write', 'asker')],
  );
  const seen = await collected(task);
  expect(await task.result()).toEqual({ write: 'It is done.' });
  expect(textOf(seen, 'write')).toContain(CANARY);
  expect(textOf(seen, 'write')).toBe(`${text}\nIt is done.`);
  expect(seen.every(({ skipped }) => skipped === undefined)).toBe(true);
  expect(seen[0]).toMatchObject({ step: 'write', agent: 'asker', attempt: 1 });

  expect(seen.length).toBeGreaterThan(4);

  const history = await historyOf(task);
  expect(history).toContain('It is done.');
  expect(history).not.toContain(CANARY);
  expect(history).not.toContain('word1');
});

test('the texts of concurrent steps and of different attempts arrive separately and to their end', async () => {
  const text = Array.from({ length: 30 }, (_, index) => `word${index}`).join(' ');
  const task = await started(
    () => ({ kind: 'answer', text, pace: 70 }),
    [step('one', 'asker'), step('two', 'other'), step('three', 'fails-once')],
  );
  const seen = await collected(task);
  expect(textOf(seen, 'one')).toBe(text);
  expect(textOf(seen, 'two')).toBe(text);
  const attempts = seen.flatMap(({ step: id, attempt, text: said }) =>
    id === 'three' ? [[attempt, said]] : [],
  );
  expect(attempts).toEqual([
    [1, `attempt 1: ${CANARY}\n`],
    [2, `attempt 2: ${CANARY}\n`],
  ]);
  expect(await historyOf(task)).not.toContain(CANARY);
});

test('a reader ends with its signal, and reports an unknown task', async () => {
  const task = await started(
    () => ({ kind: 'answer', text: 'a b c d e f', pace: 500 }),
    [step('one', 'asker')],
  );
  const stop = new AbortController();
  for await (const { text } of task.stream({ signal: stop.signal })) {
    expect(text).toMatch(/^a /);
    stop.abort();
  }
  expect((await task.describe()).state.phase.kind).toBe('running');
  await task.result();
  await expect(collected(cadre.client.task('nobody'))).rejects.toMatchObject({ type: 'TaskNotFound' });
});
