// Plants secrets in tasks, a batch and a thread on the real stack, and searches for them with and without a key.
import { connect, resolveConnection } from '../../src/client/connection/connection';
import { until } from '../support/cli';
import type { Findings } from '../support/stack/find-secrets';
import { CAN_INSTALL, INSTALL_TIMEOUT } from '../support/stack/install';
import { PLACES, RealStack } from '../support/stack/real-stack';
import { JOBS, PATIENCE, PlantedWork } from './planted-work';
import { SECRETS } from './team/secrets';

jest.setTimeout(2 * PATIENCE);

let stack: RealStack;
let work: PlantedWork;
/** Findings in the bucket while the jobs ran. Their journals are deleted later. */
let whileRunning: Findings;

/** Starts the stack for a `describe` block, and defines the tests that plant the secrets. */
function plantSecrets(options: { readonly plain: boolean }): void {
  beforeAll(async () => {
    stack = await RealStack.start(options);
    work = await PlantedWork.start(stack);
  }, INSTALL_TIMEOUT);
  afterAll(async () => {
    await work?.close();
    await stack?.close();
  });

  test('a crash of PostgreSQL during tasks, a batch and a turn repeats no call and no effect', async () => {
    const results = await work.begin();
    whileRunning = await stack.search('bucket', SECRETS);
    const { postgres, temporal } = stack.parts;
    await postgres.stop();
    await work.finishCalls();
    await temporal.process.says(/connection refused|no usable database connection/);
    await postgres.start();
    expect(await results()).toEqual(JOBS.map(() => expect.stringContaining(SECRETS.modelAnswer)));
    expect(work.calls).toEqual(JOBS.flatMap((job) => [job, job]));
    expect(work.bookings).toEqual(JOBS);
  });

  test('the client reads questions, answers and errors in clear text', async () => {
    expect(await work.ask()).toEqual([expect.stringContaining(SECRETS.question), SECRETS.answer]);
    expect(await work.fail()).toEqual([
      expect.stringContaining(SECRETS.error),
      expect.stringContaining(SECRETS.modelError),
    ]);
  });
}

const onStack = CAN_INSTALL ? describe : describe.skip;

onStack('without a key', () => {
  plantSecrets({ plain: true });

  test('the search finds each secret in the database or in the bucket', async () => {
    const database = Object.keys(await stack.search('database', SECRETS));
    const bucket = Object.keys(await stack.search('bucket', SECRETS));
    expect(Object.keys(SECRETS).filter((kind) => ![...database, ...bucket].includes(kind))).toEqual([]);
    expect(database).toEqual(expect.arrayContaining(['input', 'context', 'checkpoint', 'error', 'answer']));
    expect(bucket).toEqual(expect.arrayContaining(['largeOutput', 'row', 'toolResult', 'effectResult']));
    expect(whileRunning).toHaveProperty('row');
  });

  test('the search finds the live output in Redis', async () => {
    const found = Object.keys(await stack.search('redis', SECRETS));
    expect(found).toEqual(expect.arrayContaining(['toolInput', 'toolResult']));
  });

  test('the server refuses a client without a certificate', async () => {
    const { tls, ...server } = resolveConnection();
    const { clientCertPair, ...anonymous } = tls as Exclude<typeof tls, boolean | undefined>;
    expect(clientCertPair).toBeDefined();
    await expect(connect({ ...server, tls: anonymous })).rejects.toMatchObject({ type: 'ServerUnreachable' });
  });
});

onStack('with a key, metrics and traces', () => {
  plantSecrets({ plain: false });

  test('Prometheus scrapes the metrics of Cadre and of Temporal from two healthy workers', async () => {
    const { prometheus } = stack.parts;
    const ports = [...stack.metricsPorts];
    expect(ports).toHaveLength(2);
    await prometheus.scraped(ports);
    const names = (await prometheus.series()).map((labels) => labels['__name__']);
    for (const name of [/^temporal_/, /^cadre_.*step/, /^cadre_.*token/])
      expect(names).toContainEqual(expect.stringMatching(name));
    for (const url of ports.flatMap((port) =>
      ['healthz', 'readyz'].map((path) => `127.0.0.1:${port}/${path}`),
    ))
      expect([url, (await fetch(`http://${url}`)).status]).toEqual([url, 200]);
  });

  test('the collector receives the spans of model calls, tool calls and failed steps', async () => {
    const expected = { model: 'gen_ai.request.model', tool: 'gen_ai.tool.name', failed: 'refuser' };
    await until(async () => Object.keys(await stack.search('spans', expected)).length === 3).catch(
      () => undefined,
    );
    expect(Object.keys(await stack.search('spans', expected)).sort()).toEqual(['failed', 'model', 'tool']);
  });

  test('the bucket has no secret while the jobs run', () => {
    expect(whileRunning).toEqual({});
  });

  test.each(PLACES)('the search finds no secret in the %s', async (place) => {
    expect(await stack.search(place, SECRETS)).toEqual({});
  });
});
