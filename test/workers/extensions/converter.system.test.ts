import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PayloadCodec } from '@temporalio/common';
import { z } from 'zod';
import { type TemporalPlugin, defineAgent, defineTask } from '../../../src';
import { checkExport } from '../../../src/client/event-log/export-check';
import { fileSource } from '../../../src/client/event-log/history-file';
import { TaskLog } from '../../../src/client/event-log/task-log';
import { until } from '../../support/cli';
import { all, key, useStage } from './stage';

jest.setTimeout(120_000);

/** Refuses a payload whose context differs from the one with which it was encoded. */
const bound: PayloadCodec = {
  encode: async (payloads, context) =>
    payloads.map(({ metadata, data }) => ({
      metadata: {
        encoding: Buffer.from('bound'),
        inner: metadata?.['encoding'] ?? Buffer.of(),
        context: nameOf(context),
      },
      data: data ?? null,
    })),
  decode: async (payloads, context) =>
    payloads.map(({ metadata, data }) => {
      const { inner, context: written } = metadata ?? {};
      if (!inner || !written || !nameOf(context).equals(written)) throw new Error('another context');
      return { metadata: { encoding: inner }, data: data ?? null };
    }),
};

function nameOf(context: object | undefined): Buffer {
  return Buffer.from(
    JSON.stringify(context ?? {}, ['type', 'namespace', 'workflowId', 'activityId', 'isLocal']),
  );
}

const upper = defineAgent({
  name: 'upper',
  description: 'shouts',
  input: z.string(),
  output: z.string(),
  policy: { retry: { maximumAttempts: 2, initialInterval: 1 } },
  act(input, { attempt }) {
    if (attempt === 1) throw new Error('once more');
    return input.toUpperCase();
  },
});
const shout = defineTask({
  name: 'shout',
  description: 'shouts twice',
  input: z.string(),
  run: async (input, { call }) => call(upper, `${await call(upper, input)} again`),
});
const stage = useStage({ agents: [upper], tasks: [shout] });

test.each([
  ['without keys', {}],
  ['with keys', { encryptionKeys: key('one', 1) }],
])(
  'a codec gets the context of each payload in logs, resumes, forks and exports, %s',
  async (_name, keys) => {
    const extensions = { dataConverter: { payloadCodecs: [bound] }, ...keys };
    await stage.worker(extensions);
    const client = stage.client(extensions);
    const stopped = await client.start('shout', 'hi', { budget: { steps: 1 } });
    await expect(stopped.result()).rejects.toMatchObject({ type: 'BudgetReached' });
    expect(await (await stopped.resume({ budget: { steps: 10 } })).result()).toBe('HI AGAIN');

    const task = await client.start('shout', 'ho');
    await task.result();
    const events = await all(task.log.events());
    expect(events.filter(({ type }) => type === 'stepRetried')).toHaveLength(2);

    const path = join(stage.folder.path, `${task.id}.json`);
    writeFileSync(path, `${(await all(client.export(task.id))).join('\n')}\n`);
    const converter = client.temporal.options.loadedDataConverter;
    expect(await checkExport(path, { converter })).toMatchObject({ intact: true, undecoded: 0 });
    expect((await checkExport(path)).undecoded).toBeGreaterThan(0);
    const log = new TaskLog(await fileSource(path, converter));
    expect(await all(log.events())).toEqual(events);
    const at = events.find(({ type }) => type === 'stepCompleted')?.number ?? 0;
    expect(
      await client.task((await client.fork(log, { at: { number: at }, repeatEffects: true })).id).result(),
    ).toBe('HO AGAIN');

    const without = stage.client(keys).task(task.id);
    await expect(without.cost()).rejects.toMatchObject({ type: 'PayloadUnreadable' });
    await expect(all(without.log.events())).rejects.toMatchObject({ type: 'PayloadUnreadable' });
  },
);

test('plugins and interceptors reach every worker and the client, and cannot remove the encryption', async () => {
  const calls = new Set<string>();
  const dataConverter = { payloadCodecs: [bound] };
  const plugin: TemporalPlugin = {
    name: 'replaces-the-converter',
    configureClient: (options) => ({ ...options, dataConverter }),
    configureWorker: (options) => ({ ...options, dataConverter }),
    runWorker: (worker, next) => (
      calls.add(worker.options.taskQueue.replace(/^[^.]*/, 'queue')), next(worker)
    ),
  };
  const extensions = {
    plugins: [plugin],
    encryptionKeys: () => key('one', 1),
    interceptors: {
      client: { workflow: [{ startWithDetails: (input, next) => (calls.add('start'), next(input)) }] },
      activity: [
        ({ info }) => ({
          inbound: { execute: (input, next) => (calls.add(info.activityType), next(input)) },
        }),
      ],
    },
  } satisfies Parameters<typeof stage.client>[0];
  await stage.worker({ ...extensions, leadership: 'elected' });
  const task = await stage.client(extensions).start('shout', 'hi');
  expect(await task.result()).toBe('HI AGAIN');
  // The task does not wait for the election.
  const expected = ['start', 'upper', 'queue', 'queue.leader', 'queue.breakers', 'queue.candidates'];
  await until(() => expected.every((call) => calls.has(call)));
  const history = await stage.client().temporal.workflow.getHandle(task.id).fetchHistory();
  expect(JSON.stringify(history)).not.toContain(Buffer.from('bound').toString('base64'));
});
