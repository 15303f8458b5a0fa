// `map` with many items, across continue-as-new, and with `prune`.
import { setTimeout as delay } from 'node:timers/promises';
import { readRows } from '../../../src';
import type { MappedRows } from '../../../src/core/delegation/mapped-rows';
import { broken, echo, useStage, world } from '../../activities/run/stage';
import { booking, each, eachRow, numbered, team } from './team';
import { rounds } from '../../support/size';

const ITEMS = rounds(5000, 100_000);

const { start, end, client } = useStage({ ...team, runEvents: 40 });

test('maps in several runs of a task are undone, and prune deletes their batches with the task', async () => {
  const task = await start(async ({ map, call }) => {
    for (const item of numbered(8)) await map(booking, [item]);
    return call(broken, 'last');
  });
  await end(task);
  expect(world.log).toEqual([
    ...numbered(8),
    ...['last', ...numbered(8).toReversed()].map((one) => `undo ${one}`),
  ]);
  const types = [];
  for await (const { type } of task.events()) types.push(type);
  expect(types).toContain('continuedAsNew');

  const list = async () => {
    const ids = [];
    for await (const { id, status } of client().list({ limit: 100 }))
      ids.push(status === 'running' ? status : id);
    return ids;
  };
  while ((await list()).includes('running')) await delay(100);
  const { deletions, refused, failed } = await client().prune({ olderThan: 0, remove: true });
  expect([deletions.map(({ id }) => id), refused, failed]).toEqual([[task.id], [], []]);
  while ((await list()).length > 0) await delay(100);
}, 300_000);

test(`${ITEMS} items run as one step with a small history`, async () => {
  eachRow.run = (item, { call }) => call(echo, item);
  const task = await start(({ map }) => map(each, numbered(ITEMS)));
  const { rows, ...counts } = (await end(task)) as { rows: MappedRows };
  expect(counts).toEqual({ completed: ITEMS, failed: 0 });
  const outputs = [];
  for await (const page of readRows(client().artifacts, rows))
    outputs.push(...page.map((row) => row.kind === 'completed' && row.output));
  expect(outputs).toEqual(numbered(ITEMS));
  const { historySize } = await client().temporal.workflow.getHandle(task.id).describe();
  expect(historySize).toBeLessThan(20_000);
}, 1_800_000);
