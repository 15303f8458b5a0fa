// Encryption together with threads, hooks, compensations, `run` functions and the test environment.
import { join } from 'node:path';
import { z } from 'zod';
import { defineAgent, defineTask } from '../../../src';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { chatHandler } from '../../../src/entries/http';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { encryptArtifacts } from '../../../src/storage/encryption/encrypt-artifacts';
import { TestCadre } from '../../../src/testing';
import { until } from '../../support/cli';
import { keyringOf, storedText } from '../../support/encryption';
import { all, key, useStage } from './stage';

jest.setTimeout(120_000);

const RIGHT = { encryptionKeys: key('one', 1) };
const text = { input: z.string(), output: z.string() };
const undone: number[] = [];

const echo = defineAgent({
  name: 'echo',
  description: 'returns its input',
  ...text,
  act: (input) => `${input}-output`,
  compensate: (_undo, { attempt }) => void undone.push(attempt),
});
const large = defineAgent({
  name: 'large',
  description: 'returns an artifact',
  ...text,
  act: (input) => input.padEnd(300_000),
});
const asks = defineAgent({
  name: 'asks',
  description: 'asks a person, and fails',
  ...text,
  policy: { retry: { maximumAttempts: 1 } },
  async act(input, { ask }) {
    await ask({ name: 'sure', question: `${input}-question`, options: ['yes'] });
    throw new Error(`${input}-message`);
  },
});
const measure = defineTask({
  name: 'measure',
  description: 'reads a large output',
  input: z.string(),
  run: async (input, { call }) => (await call(large, input).catch(() => '')).length,
});
const team = { agents: [echo, large, asks], tasks: [measure] };
const stage = useStage(team);

const count = async (task: TaskHandle<unknown>, type: string): Promise<number> =>
  (await all(task.log.events())).filter((event) => event.type === type).length;

async function answer(task: TaskHandle<unknown>, step: string): Promise<void> {
  await until(async () => (await task.question(step).catch(() => undefined)) !== undefined);
  await task.answer(step, 'yes', { hash: (await task.question(step)).hash });
}

test('threads, the chat handler and hooks store no user text', async () => {
  const hooks: string[] = [];
  const note = (request: object): void => void hooks.push(JSON.stringify(request));
  await stage.worker({ ...RIGHT, onEnd: note, onQuestion: note });
  const client = stage.client(RIGHT);
  const access = {
    thread: 'concealed-thread',
    agent: 'echo',
    tenant: 'concealed-tenant',
    budget: { calls: 5 },
  };
  const chat = chatHandler({ client: () => client, authorize: () => access });
  const messages = [{ id: 'concealed-id', role: 'user', parts: [{ type: 'text', text: 'concealed-text' }] }];
  const response = await chat(
    new Request('http://localhost/api/chat', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ id: 'chat', messages, trigger: 'submit-message' }),
    }),
  );
  expect(await response.text()).toContain('concealed-text-output');
  const turn = await client.thread('concealed-other', { agent: 'asks' }).send('concealed-turn');
  await answer(turn, 'answer');
  await expect(turn.result()).rejects.toThrow('concealed-turn-message');
  const words = ['concealed-thread', 'concealed-turn-question', 'concealed-turn-message'];
  await until(() => words.every((word) => hooks.join().includes(word)));

  expect(storedText(stage.folder.path).match(/concealed-[a-z]+/g)).toBeNull();
  for (const keys of [{}, { encryptionKeys: key('one', 2) }]) {
    const thread = stage.client(keys).thread('concealed-thread', { agent: 'echo' });
    await expect(thread.messages()).rejects.toMatchObject({ type: 'EncryptionKeyMissing' });
    await expect(thread.cost()).rejects.toMatchObject({ type: 'EncryptionKeyMissing' });
  }
});

test('a compensation waits for a worker with the key', async () => {
  await stage.worker({ ...RIGHT, roles: ['leader', 'workflows'] });
  const stop = await stage.worker({ ...RIGHT, roles: ['agents'] });
  const steps = [
    { id: 'one', agent: 'echo', kind: 'compensable', input: 'a' },
    { id: 'two', agent: 'asks', input: 'b', needs: ['one'] },
  ] as const;
  const task = await stage.client(RIGHT).startSaga({ name: 'undo', steps });
  await until(async () => (await task.question('two').catch(() => undefined)) !== undefined);
  await stop();
  undone.length = 0;
  // This is like a worker that started before the team was encrypted.
  const stopWithout = await stage.worker({ roles: ['agents'], ignoresRecord: true });
  await task.cancel();
  await until(async () => (await count(task, 'compensationScheduled')) >= 3);
  await stopWithout();
  await stage.worker({ ...RIGHT, roles: ['agents'] });
  await expect(task.result()).rejects.toThrow(/cancel/i);
  expect([undone, await count(task, 'compensationFailed')]).toEqual([[1], 0]);
});

test('a `run` function that cannot read an output waits for a person, and does not see the error', async () => {
  const plain = new FileArtifactStore(join(stage.folder.path, 'artifacts'));
  const artifacts = encryptArtifacts(plain, keyringOf(RIGHT.encryptionKeys));
  await stage.worker({ artifacts, roles: ['agents'] });
  const stop = await stage.worker({ roles: ['leader', 'workflows'] });
  const task = await stage.client().start('measure', 'a');
  await until(async () => (await count(task, 'stepParked')) === 1);
  await stop();
  await stage.worker({ artifacts, roles: ['leader', 'workflows'] });
  await task.resolve('run', 'retry');
  expect(await task.result()).toBe(300_000);
});

test('TestCadre uses keys and codecs', async () => {
  let encoded = 0;
  const counting = {
    encode: async <Payloads>(payloads: Payloads) => ((encoded += 1), payloads),
    decode: async <Payloads>(payloads: Payloads) => payloads,
  };
  const cadre = await TestCadre.create({ ...team, ...RIGHT, dataConverter: { payloadCodecs: [counting] } });
  try {
    const task = await cadre.client.start('measure', 'a');
    expect(await task.result()).toBe(300_000);
    expect(encoded).toBeGreaterThan(0);
    const { events } = await cadre.client.temporal.workflow.getHandle(task.id).fetchHistory();
    const [input] = events?.[0]?.workflowExecutionStartedEventAttributes?.input?.payloads ?? [];
    expect(Buffer.from(input?.metadata?.['encoding'] ?? []).toString()).toBe('binary/cadre-encrypted');
  } finally {
    await cadre.close();
  }
});
