// Runs `cadre leader` and `cadre worker --role` against a real server, with real worker processes.
import type { ElectionState } from '../../../src/core/election/election';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { step } from '../../support/agents';
import { type Ended, json, jsonLines, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { CliTeam } from '../../support/cli-team';

let cli: CliStage;
let team: CliTeam;
let client: CadreClient;

beforeAll(async () => {
  cli = await CliStage.start();
  team = new CliTeam(cli.folder, { lease: '10 s' });
  client = await cli.client();
});

afterAll(() => cli.close());

const leads = async (): Promise<number | undefined> => {
  const { leader } = await client.leader.read();
  return leader === undefined ? undefined : Number(leader.identity.split('@')[0]);
};

test('without a candidate there is no leader, and the output shows how to get one', async () => {
  const ended = await cli.run(['leader']);
  sane(ended);
  expect(ended.code).toBe(0);
  expect(ended.stdout).toMatch(/cadre has no leader and no candidates: .*cadre worker/);
  expect(await cli.json(['leader'])).toMatchObject({
    status: 'none',
    term: 0,
    candidates: [],
  });
  const resign = await cli.run(['leader', 'resign']);
  sane(resign);
  expect(resign.code).toBe(1);
  expect(resign.stdout).toMatch(/"cadre" has no leader: there is no election/);
});

test('a task reports that it waits for a leader, and continues when there is one', async () => {
  const helper = await cli.worker('--json', '--role', 'workflows', '--role', 'agents');
  expect(jsonLines(helper.stdout)[0]).toMatchObject({ roles: ['workflows', 'agents'], queues: ['cadre'] });
  const file = team.plan('waits', step('a', 'echo', { input: 1 }));
  const run = cli.follow(['run', 'a goal', '--id', 'waits', '--plan', file]);
  await run.says(/cadre has no candidate for leader/);
  await until(
    async () =>
      (
        await client
          .task('waits')
          .pending()
          .catch(() => [])
      ).length === 1,
  );
  expect(await client.task('waits').pending()).toMatchObject([{ step: 'plan', kind: 'scheduled' }]);
  const shown = await cli.run(['show', 'waits']);
  sane(shown);
  expect(shown.stdout).toMatch(/plan: waits for a leader/);
  const leader = await cli.worker('--json', '--role', 'leader');
  expect(jsonLines(leader.stdout)[0]).toMatchObject({ roles: ['leader'], queues: [] });
  expect((await run.ended).code).toBe(0);
  expect(await leads()).toBe(leader.pid);
});

test('the leader and the candidates are shown in text, in JSON and by query', async () => {
  const other = await cli.worker('--role', 'leader');
  await until(async () => (await client.leader.read()).candidates.length === 2);
  const now = Date.now();
  const ended = await cli.run(['leader']);
  sane(ended);
  const [holder, term] = [await leads(), (await client.leader.read()).term];
  expect(ended.stdout).toMatch(new RegExp(`✓ ${holder}@.* leads cadre in term ${term}, for `));
  expect(ended.stdout).toMatch(new RegExp(`${holder}@\\S+ +leads, renewed its lease `));
  expect(ended.stdout).toMatch(new RegExp(`${other.pid}@\\S+ +candidate, asked for a term `));
  expect(ended.stdout).toMatch(/Web UI +http.*\/workflows\/cadre\.election/);
  const report = (await cli.json(['leader'])) as unknown as { leader: { since: number } };
  expect(report).toMatchObject({
    status: 'running',
    term,
    leader: { identity: expect.stringMatching(`^${holder}@`) as string },
    candidates: [{ leads: true }, { leads: false }],
  });
  expect(now - report.leader.since).toBeLessThan(60_000);
  const state = await client.temporal.workflow.getHandle('cadre.election').query<ElectionState>('leader');
  expect(state).toMatchObject({ term, leader: { identity: expect.stringMatching(`^${holder}@`) as string } });
});

test('resign hands over to another leader and names it, and watch shows the change', async () => {
  const before = { pid: await leads(), term: (await client.leader.read()).term };
  const watching = cli.follow(['leader', '--watch']);
  await watching.says(/leads cadre/);
  const ended = await cli.run(['leader', 'resign']);
  sane(ended);
  expect(ended.code).toBe(0);
  expect(ended.stdout).toMatch(new RegExp(`Asked ${before.pid}@\\S+ to resign from term ${before.term}`));
  expect(await leads()).not.toBe(before.pid);
  const { term } = await client.leader.read();
  expect(term).toBeGreaterThan(before.term);
  expect(ended.stdout).toMatch(new RegExp(`✓ ${await leads()}@\\S+ leads cadre in term ${term}\n`));
  await watching.says(new RegExp(`term ${before.term} ended: ${before.pid}@\\S+ resigned`));
  await watching.says(new RegExp(`${await leads()}@\\S+ leads cadre in term ${term}`));
  watching.kill('SIGINT');
  expect((await watching.ended).code).toBe(0);
  expect((await client.leader.read()).past[0]).toMatchObject({ term: before.term, how: 'resigned' });
});

test('a stopped leader steps down, and a killed one loses its heartbeat', async () => {
  const first = (await leads()) as number;
  const { term } = await client.leader.read();
  process.kill(first, 'SIGTERM');
  await until(async () => (await leads()) !== first && (await leads()) !== undefined);
  const second = (await leads()) as number;
  const { term: next } = await client.leader.read();
  process.kill(second, 'SIGKILL');
  await until(async () => (await client.leader.read()).past[0]?.term === next);
  const { past } = await client.leader.read();
  expect(past.slice(0, 2)).toMatchObject([
    { term: next, how: 'lostHeartbeat', leader: expect.stringMatching(`^${second}@`) as string },
    { term, how: 'steppedDown', leader: expect.stringMatching(`^${first}@`) as string },
  ]);
  const ended = await cli.run(['leader']);
  sane(ended);
  expect(ended.stdout).toMatch(/cadre has no leader and no candidates: start one/);
  expect(ended.stdout).toMatch(new RegExp(`${next} .* lost its heartbeat\n`));
});

test('a leader that resigns without another candidate leads again, which is reported, also in JSON', async () => {
  const only = await cli.worker('--role', 'leader');
  await until(async () => (await leads()) === only.pid);
  const { term } = await client.leader.read();
  const watching = cli.follow(['leader', '--watch', '--json']);
  await until(() => watching.stdout.includes('\n'));
  const identity = expect.stringMatching(`^${only.pid}@`) as string;
  const resign = (...args: string[]): Promise<Ended> => cli.run(['leader', 'resign', ...args]);
  await until(async () => (await announcedTerm()) === term);
  const ended = await resign();
  sane(ended);
  expect(ended.code).toBe(0);
  const { term: second } = await client.leader.read();
  expect(second).toBeGreaterThan(term);
  expect(ended.stdout).toMatch(
    new RegExp(
      `✓ ${only.pid}@\\S+ leads cadre in term ${second} again, because there was no other candidate\n`,
    ),
  );
  await until(async () => (await announcedTerm()) === second);
  const resigned = json(await resign('--json'));
  const { term: third } = await client.leader.read();
  expect(third).toBeGreaterThan(second);
  expect(resigned).toEqual({ resigned: { term: second, identity }, next: { term: third, identity } });
  await until(() => jsonLines(watching.stdout).some((report) => report['term'] === third));
  watching.kill('SIGINT');
  expect((await watching.ended).code).toBe(0);
  const [first, ...later] = jsonLines(watching.stdout);
  expect(first).toMatchObject({ term, status: 'running', leader: { identity } });
  expect(later.map((report) => report['term'])).toContain(second);
});

/** Returns the term whose leader the election can ask to resign, or 0. */
async function announcedTerm(): Promise<number> {
  const { term, leader } = await client.temporal.workflow
    .getHandle('cadre.election')
    .query<ElectionState>('leader');
  return leader === undefined ? 0 : term;
}
