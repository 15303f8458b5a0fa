// Runs a benchmark driver as a separate process, with the real harness and model server. The driver is in ./contender.
import { isRunning } from '../../bench/peers/accounting';
import { withSystems } from '../../bench/peers/system';
import { runList } from '../../bench/real-work/lists';
import { startModel } from '../../bench/real-work/model';

interface System {
  readonly about: { readonly versions: string };
  ask(op: string, fields: object): Promise<{ readonly times: readonly number[] }>;
}
type List = (way: string) => Promise<{ readonly calls: number; readonly memory: number }>;

async function withFake(work: (system: System, list: List) => Promise<void> | void): Promise<void> {
  const model = await startModel();
  const fake = { driver: require.resolve('./contender/driver'), variables: { CADRE_MODEL_URL: model.url } };
  try {
    await withSystems({ fake }, (systems: { fake: System }) =>
      work(systems.fake, (way) => runList(systems.fake, model, { model: 'instant', way, count: 5 })),
    );
  } finally {
    model.close();
  }
}

test('a list counts only if each row has made a model call and has the right answer', async () => {
  await withFake(async (_, list) => {
    await expect(list('short')).rejects.toThrow("The output of row 4 is undefined, expected 'billing 4'");
    await expect(list('reversed')).rejects.toThrow("The output of row 0 is 'billing 4'");
    await expect(list('cached')).rejects.toThrow('made 0 calls for 5 rows');
    expect(await list('honest')).toMatchObject({ calls: 5 });
  });
});

test('each task is timed, and a wrong output fails the request', async () => {
  await withFake(async (system) => {
    const size = { count: 7, atOnce: 3 };
    expect((await system.ask('tasks', { task: 'right', ...size })).times).toHaveLength(7);
    await expect(system.ask('tasks', { task: 'wrong', ...size })).rejects.toThrow("a task is 'other'");
  });
});

test('the memory of a system includes its server, which ends with it', async () => {
  let server = 0;
  await withFake(async (system, list) => {
    server = Number(system.about.versions);
    expect(isRunning(server)).toBe(true);
    expect((await list('honest')).memory).toBeGreaterThan(200);
  });
  expect(isRunning(server)).toBe(false);
});
