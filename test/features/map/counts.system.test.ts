// The counts of maps in `task.parts()`.
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { PartsOptions } from '../../../src/client/streams/task-parts';
import type { TaskPart } from '../../../src/core/streams/part';
import { openStreams } from '../../../src/storage/streams/open-streams';
import { streamName } from '../../../src/storage/streams/stream-name';
import { modelOfFile } from '../../models/scripted';
import { lead, useStage, world } from '../../activities/run/stage';
import { each, eachRow, numbered, picky, team, writer } from './team';

modelOfFile();
const { start, end, client } = useStage(team);

/** Returns lines such as `map 2+1/4`: the step, and its completed, failed and total rows. */
function countsOf(parts: readonly TaskPart[]): string[] {
  return parts.flatMap((part) => {
    if (part.type !== 'text' || part.data?.type !== 'data-map') return [];
    const { completed, failed, total } = part.data.data as Record<string, number>;
    return `${part.data.id} ${completed}+${failed}/${total}`;
  });
}

async function read(
  task: TaskHandle<unknown>,
  { until, ...options }: PartsOptions & { until?: string } = {},
): Promise<TaskPart[]> {
  const parts: TaskPart[] = [];
  for await (const part of task.parts(options)) {
    parts.push(part);
    if (countsOf([part]).some((counts) => counts === until)) break;
  }
  return parts;
}

/** Blocks the agent `lead` until the returned function is called. */
function holdLead(): () => void {
  let release = (): void => undefined;
  const released = new Promise<null>((resolve) => (release = () => resolve(null)));
  world.lead = () => released;
  return release;
}

test('a reader gets the counts of a running map, continues at a cursor, and needs no stream for the last ones', async () => {
  const release = holdLead();
  eachRow.run = (item, { call }) => call(item === 'held' ? lead : picky, item);
  const task = await start(({ map }) => map(each, ['a', 'bad', 'c', 'held']));
  const from = (await read(task, { until: 'map 2+1/4' })).at(-1)?.cursor;
  const late = await read(task, { follow: false });
  expect(countsOf(late).at(-1)).toBe('map 2+1/4');
  release();
  expect(countsOf(await read(task, { from }))).toEqual(['map 3+1/4']);
  expect(countsOf(await read(task, { from: late.at(-1)?.cursor }))).toEqual(['map 3+1/4']);
  const all = await read(task);
  for (const [index, { cursor }] of all.entries())
    expect(
      countsOf([...all.slice(0, index + 1), ...(await read(task, { from: cursor }))]).filter(
        (counts) => counts === 'map 3+1/4',
      ),
    ).toHaveLength(1);

  const streams = openStreams(client().artifacts);
  await streams.remove?.(streamName(client().temporal.options.namespace, task.id));
  await streams.close();
  expect(countsOf(await read(task))).toEqual(['map 3+1/4']);
  const afterLoss = await read(task, { from });
  expect(afterLoss).toContainEqual(expect.objectContaining({ type: 'reset', step: 'map' }));
  expect(countsOf(afterLoss)).toEqual(['map 3+1/4']);
});

test('the counts of a resume include the earlier rows of all ranges, and the completed maps', async () => {
  const release = holdLead();
  eachRow.run = (item, { call }) => {
    if (item === '504') return call(lead, item);
    return Number(item) > 500 ? call(writer, String(item)) : item;
  };
  const task = await start(
    async ({ map }) => [await map(each, []), await map(each, numbered(504), { atOnce: 1 })],
    { budget: { calls: 2 } },
  );
  expect(countsOf(await read(task)).at(-1)).toBe('map-2 502+0/504');
  expect(await end(task)).toMatchObject({ type: 'BudgetReached' });
  const resumed = await task.resume({ budget: { calls: 10 } });
  const counts = countsOf(await read(resumed, { until: 'map-2 503+0/504' }));
  expect(counts.filter((one) => one !== 'map-2 502+0/504')).toEqual(['map 0+0/0', 'map-2 503+0/504']);
  release();
  expect(countsOf(await read(resumed)).at(-1)).toBe('map-2 504+0/504');
});
