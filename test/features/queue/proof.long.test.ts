// Tasks of several keys on two worker processes with default settings. One worker is killed. A file of effects decides.
import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { readFacts } from '../../../src/client/event-log/history-reader';
import { opaqueName } from '../../../src/core/naming/opaque-names';
import { type QueueEntry, queueId } from '../../../src/core/task/queue';
import { mapConcurrently } from '../../../src/util/map-concurrently';
import { ROOT, jsonLines, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { rounds } from '../../support/size';

const TASKS = Number(process.env['CADRE_TEST_QUEUED_TASKS'] ?? rounds(140, 1000));
/** Each key has enough tasks for its queue to continue as new. */
const KEYS = Array.from({ length: rounds(2, 10) }, (_, n) => `customer-${n}`);
const PATIENCE = 1_500_000;

interface Effect {
  readonly key: string;
  readonly task: string;
  readonly what: string;
}

const source = (effects: string): string => `
const { appendFileSync } = require('node:fs');
const { defineAgent, defineTask, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const note = (key, task, what) => appendFileSync(${JSON.stringify(effects)}, JSON.stringify({ key, task, what }) + '\\n');
const write = defineAgent({
  name: 'write',
  description: 'Writes',
  input: z.object({ key: z.string(), what: z.string() }),
  output: z.null(),
  act: async ({ key, what }, { task }) => (note(key, task, what), null),
  compensate: async ({ input }, { task }) => note(input.key, task, 'undo ' + input.what),
});
const sync = defineTask({
  name: 'sync',
  description: 'Writes twice, and may fail',
  input: z.object({ key: z.string(), fails: z.boolean() }),
  queue: ({ key }) => key,
  async run({ key, fails }, { call }) {
    await call(write, { key, what: 'first' });
    await call(write, { key, what: 'second' });
    if (fails) throw new Error('failed on purpose');
  },
});
module.exports = defineTeam({ agents: [write], tasks: [sync] });`;

let stage: CliStage;
beforeAll(async () => void (stage = await CliStage.start()));
afterAll(() => stage.close());

/** Returns the tasks in the order in which the server received their first joins, and the number of the queue's runs. */
async function readJoins(
  { temporal }: CadreClient,
  key: string,
): Promise<{ joins: QueueEntry[]; runs: number }> {
  const id = queueId('cadre', opaqueName(key), undefined);
  await temporal.workflow.getHandle(id).result();
  const { runId: last } = await temporal.workflow.getHandle(id).describe();
  const starts = new Map<string, number>();
  await until(async () => {
    for await (const run of temporal.workflow.list({ query: `WorkflowId = "${id}"` }))
      starts.set(run.runId, run.startTime.getTime());
    return starts.has(last);
  });
  const joins = new Map<string, QueueEntry>();
  for (const [firstRunId] of [...starts].sort((a, b) => a[1] - b[1]))
    for await (const fact of readFacts(temporal, id, { firstRunId })) {
      if (fact.runId !== firstRunId) break;
      if (fact.kind !== 'signalled' || fact.name !== 'join') continue;
      const entry = fact.input[0] as QueueEntry;
      joins.set(entry.id, entry);
    }
  return { joins: [...joins.values()], runs: starts.size };
}

/** A retry after the kill may repeat an effect. */
const withoutRepeats = (list: string[]): string[] => list.filter((one, at) => one !== list[at - 1]);

test(
  `${TASKS} tasks of ${KEYS.length} keys run in order, although a worker is killed`,
  async () => {
    const file = stage.folder.write('effects.jsonl', '');
    stage.folder.write('cadre.config.js', source(file));
    const [victim] = await Promise.all([stage.worker(), stage.worker()]);
    const client = await stage.client();
    const began = Date.now();
    const numbers = Array.from({ length: TASKS }, (_, n) => n);
    const fails = (n: number): boolean => n % 13 === 0;
    const tasks = await mapConcurrently(numbers, 20, (n) =>
      client.start('sync', { key: KEYS[n % KEYS.length], fails: fails(n) }, { id: `sync-${n}` }),
    );
    await until(() => readFileSync(file, 'utf8').split('\n').length > TASKS / 2, PATIENCE);
    victim.kill('SIGKILL');
    const effectsAtKill = readFileSync(file, 'utf8').split('\n').length;
    const failed = await mapConcurrently(tasks, 10, (task) =>
      task.result().then(
        () => false,
        () => true,
      ),
    );
    const seconds = Math.round((Date.now() - began) / 1000);
    expect(failed).toEqual(numbers.map(fails));

    const effects = jsonLines<Effect>(readFileSync(file, 'utf8'));
    expect(effectsAtKill).toBeLessThan(effects.length);
    let runs = 0;
    for (const [index, key] of KEYS.entries()) {
      const queue = await readJoins(client, key);
      runs += queue.runs;
      expect(queue.joins).toHaveLength(numbers.filter((n) => n % KEYS.length === index).length);
      const order = [...new Set(effects.filter((one) => one.key === key).map(({ task }) => task))];
      expect(order).toHaveLength(queue.joins.length);
      // A task may only be overtaken by one that started or joined before it.
      for (const [at, { id, startedAt = 0 }] of queue.joins.entries()) {
        const later = queue.joins.slice(at + 1).filter((one) => (one.startedAt ?? 0) >= startedAt);
        expect(later.filter((one) => order.indexOf(one.id) < order.indexOf(id))).toEqual([]);
      }
      const expected = order.flatMap((id) =>
        [
          'first',
          'second',
          ...(fails(Number(id.slice('sync-'.length))) ? ['undo second', 'undo first'] : []),
        ].map((what) => `${id} ${what}`),
      );
      const actual = effects.filter((one) => one.key === key).map(({ task, what }) => `${task} ${what}`);
      expect(withoutRepeats(actual)).toEqual(expected);
    }
    expect(runs).toBeGreaterThan(KEYS.length);
    const load = (loadavg()[1] ?? 0).toFixed(1);
    process.stderr.write(`${TASKS} tasks in ${seconds} s, ${runs} runs of queues, load ${load}\n`);
  },
  PATIENCE,
);
