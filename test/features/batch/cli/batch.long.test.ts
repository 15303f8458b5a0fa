// `cadre batch` and the commands that show its batches and rows, against a real server.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sane, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';

let cli: CliStage;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.install('zod');
  cli.folder.write(
    'cadre.config.ts',
    `import { existsSync, writeFileSync } from 'node:fs';
    import { setTimeout } from 'node:timers/promises';
    import { defineAgent, defineTask, defineTeam, step } from 'cadre';
    import { z } from 'zod';
    const agent = (name, act) => defineAgent({ name, description: name, input: z.unknown(), output: z.unknown(), act, policy: { retry: { maximumAttempts: 1 } } });
    const check = agent('check', ({ price }) => {
      if (price > 1000) throw new Error('too expensive', { cause: new Error('limit 1000') });
      return price;
    });
    const slow = agent('slow', async ({ n }) => {
      writeFileSync('started', String(n));
      while (!existsSync('interrupted-' + n)) await setTimeout(20);
      await setTimeout(2000);
      return n;
    });
    const input = z.object({ item: z.string(), price: z.number() });
    export default defineTeam({ agents: [check, slow], tasks: [
      defineTask({ name: 'order', description: 'Checks an order', input, plan: (row) => step(check, row) }),
      defineTask({ name: 'wait', description: 'Waits', input: z.object({ n: z.number() }), plan: (row) => step(slow, row) }),
    ] });`,
  );
  cli.folder.write('orders.csv', 'item;price\nbolt;1.234,50\nnut;12,50\nscrew;2.000\nwasher;3 €\n');
  cli.folder.write('wrong.csv', 'article;price;note\nbolt;12,50;\n');
  // Each row is so large that another activity runs it.
  const text = 'x'.repeat(600_000);
  cli.folder.write('wait.jsonl', [1, 2].map((n) => JSON.stringify({ n, text })).join('\n'));
});

afterAll(() => cli.close());

test('a wrong task and wrong columns are refused before the batch starts', async () => {
  const task = await cli.run(['batch', 'orders.csv', '--task', 'ordr']);
  expect(task.code).toBe(2);
  expect(task.stdout).toContain('No task is named "ordr" (tasks: order, wait)');
  const columns = await cli.run(['batch', 'wrong.csv', '--task', 'order']);
  expect(columns.code).toBe(2);
  expect(columns.stdout).toContain(
    'The rows of wrong.csv have the fields article, price, note; the task "order" needs item, price (missing: item)',
  );
  expect((await cli.run(['list'])).stdout).toContain('No tasks');
});

test('cadre show groups the failed rows of a batch, and shows the input and the failure of a row', async () => {
  const ended = await cli.run(['batch', 'orders.csv', '--task', 'order', '--id', 'orders']);
  sane(ended);
  expect(ended.stdout).toContain('4 rows, 3 failed');
  expect(ended.stdout).toMatch(/2 +1, 3 +too expensive/);
  const shown = await cli.run(['show', 'orders']);
  sane(shown);
  expect(shown.stdout).toMatch(
    /FAILED +ROWS +MESSAGE\n +2 +1, 3 +too expensive: limit 1000\n +1 +4 +Expected a/,
  );
  const row = await cli.run(['show', 'orders.row-1']);
  sane(row);
  expect(row.stdout).toContain('input  {"item":"bolt","price":"1.234,50"}');
  expect(row.stdout).toMatch(/✗ check: Error: too expensive: limit 1000\n {2}thrown at \S+:\d+\n$/);
  const log = await cli.run(['log', 'orders.row-1']);
  sane(log);
  expect(log.stdout).toMatch(/check .*too expensive/);
  expect((await cli.run(['cancel', 'orders'])).stdout).toBe(
    'orders has ended already: completed, 1 completed, 3 failed.\n',
  );
});

test('Ctrl-C says whether the batch continues elsewhere, and rows that end meanwhile are counted', async () => {
  const args = ['batch', 'wait.jsonl', '--task', 'wait', '--id', 'waiting', '--at-once', '1'];
  const alone = cli.start(args);
  await until(() => existsSync(join(cli.folder.path, 'started')));
  alone.kill('SIGINT');
  await alone.says(/Stopping/);
  cli.folder.write('interrupted-1', '');
  expect((await alone.ended).stdout).toMatch(
    /Stopped\. To continue, run the same command again\..*\n.*cadre cancel waiting/,
  );
  expect((await cli.run(['show', 'waiting'])).stdout).toContain('1 of 2 have ended');
  expect(readFileSync(join(cli.folder.path, 'wait.jsonl.results.jsonl'), 'utf8')).toBe(
    '{"row":1,"result":1}\n',
  );

  const worker = await cli.worker();
  const second = cli.start(args);
  await second.says(/batch {3}waiting/);
  second.kill('SIGINT');
  expect((await second.ended).stdout).toMatch(
    /the batch continues on other workers.*\n.*cadre cancel waiting/,
  );
  cli.folder.write('interrupted-2', '');
  worker.kill('SIGTERM');
  await worker.ended;
});
