// Runs random programs on three workers with default policies, a real server and a real store, under faults.
// CADRE_TEST_TASKS sets the number of tasks, and CADRE_TEST_SEED repeats the programs and the faults of a run.
// CADRE_TEST_STORE=postgres replaces the bucket, and CADRE_TEST_FAULTS selects faults by name.
import { randomInt } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { CadreClient } from '../../src/assembly/cadre-client';
import { readFacts } from '../../src/client/event-log/history-reader';
import { throttleId } from '../../src/core/naming/names';
import { until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { HAS_POSTGRES } from '../support/postgres-server';
import { Random } from '../support/random';
import { HAS_REAL_S3 } from '../support/real-s3';
import type { Attempt } from './attempts';
import { type Cores, measureCores } from './cores';
import { Faults, selectFaults } from './faults';
import { Machine } from './machine';
import { type Ended, People } from './people';
import { Programs } from './program';
import { DRAINAGE_SETTINGS, Releases } from './releases';
import { countAtLimit, countNotes, countRows, countTrees, countUndone, formatReport } from './report';
import { RULES, checkMedian } from './rules';
import { Bucket, Database, type Store } from './stores';
import { World } from './world';

const TASKS = Number(process.env['CADRE_TEST_TASKS'] ?? 150);
const SEED = Number(process.env['CADRE_TEST_SEED'] ?? randomInt(2 ** 31));
/** A folder for the workers' output and the failed histories. Default: nothing is kept. */
const KEEP = process.env['CADRE_TEST_KEEP'];
const STORE = process.env['CADRE_TEST_STORE'] === 'postgres' ? 'postgres' : 'bucket';
const FAULTS = selectFaults(STORE, process.env['CADRE_TEST_FAULTS']);
const USERS = Math.min(16, TASKS);
/** Largest number of unfinished jobs. With more, two cores only work off a queue. */
const OPEN_MAXIMUM = 48;
/** Time in ms after which a user starts the next job, so that delayed jobs do not leave the fleet idle. */
const USER_WAIT = 20_000;

const HAS_STORE = STORE === 'postgres' ? HAS_POSTGRES : HAS_REAL_S3;

(HAS_STORE ? describe : describe.skip)(`the fleet, with the seed ${SEED}:`, () => {
  let temporal: DevServer, store: Store, world: World, client: CadreClient, people: People, faults: Faults;
  const machines: Machine[] = [];
  const ended: Ended[] = [];
  const completed = new Set<string>();
  let attempts: Attempt[] = [];
  let cores: Cores | undefined;

  beforeAll(async () => {
    [temporal, store, world] = await Promise.all([
      startDevServer({ settings: DRAINAGE_SETTINGS }),
      STORE === 'postgres' ? Database.start() : Bucket.start(),
      World.start(new Random(SEED + 1)),
    ]);
    const servers = { temporal, store, world };
    const stable = [];
    for (const name of ['a', 'b', 'c']) stable.push(await Machine.create(name, servers));
    const spare = await Machine.create('d', servers);
    machines.push(...stable, spare);
    for (const machine of stable) await machine.restart();
    client = await CadreClient.connect({
      cadre: 'fleet',
      address: temporal.address,
      artifacts: store.open(),
    });
    const releases = new Releases(client, spare);
    await releases.rollBack();
    people = new People(client, world);
    faults = new Faults(FAULTS, stable, servers, releases);

    const over = new AbortController();
    const readCores = measureCores();
    await Promise.all([
      runJobs(over).finally(() => over.abort()),
      faults.disturbMachines(new Random(SEED + 2), over.signal),
      faults.disturbServers(new Random(SEED + 3), over.signal),
    ]);
    cores = readCores();
    await people.settled();
    await people.readNotices(ended);
    await until(() => world.underWay.size === 0);
    await people.readKnowledge(ended.map(({ job }) => job));
    attempts = machines.flatMap((machine) => machine.readAttempts());
    for (const { job, used } of ended) if (used !== undefined) completed.add(job.id);
    const decided = `A person decided about ${people.decided} interrupted effects.\n${releases.retired} releases stopped after their rollback.`;
    const load = cores ? `, ${cores.used.toFixed(2)} cores used, ${cores.idle.toFixed(2)} idle` : '';
    process.stderr.write(`\nSeed ${SEED}${load}\n${formatReport(ended, faults, world)}\n\n${decided}\n\n`);
  }, 3 * 3_600_000);

  afterAll(async () => {
    // The servers must stop, also if the set-up has failed.
    if (KEEP !== undefined)
      await keepEvidence(KEEP).catch((error: Error) => process.stderr.write(`${error.stack}\n`));
    await Promise.all(machines.map((machine) => machine.close()));
    await client?.close();
    await Promise.all([temporal.stop(), store.close(), world.close()]);
  }, 600_000);

  /** Starts jobs until there are enough, and until each kind of fault has happened. Then ends the faults. */
  async function runJobs(over: AbortController) {
    const programs = new Programs(new Random(SEED));
    const running: Promise<unknown>[] = [];
    let started = 0;
    const isEnough = () =>
      started >= TASKS && FAULTS.every((kind) => faults.past.some((one) => one.kind === kind));
    const user = async () => {
      while (!isEnough()) {
        await until(() => started - ended.length < OPEN_MAXIMUM, Infinity);
        const jobs = programs.next();
        started += jobs.length;
        const run = people.run(jobs).then((all) => ended.push(...all));
        running.push(run);
        await Promise.race([run, delay(USER_WAIT, undefined, { ref: false })]);
      }
    };
    await Promise.all(Array.from({ length: USERS }, user));
    over.abort();
    await Promise.all(running);
  }

  function attemptsOf({ task }: Ended) {
    return attempts.filter((one) => one.task === task);
  }

  function violations(rule: (typeof RULES)[string], one: Ended) {
    const { throttled } = world;
    const ahead = (one.job.queue?.after ?? []).map((id) => world.dossier(id));
    return rule({
      ended: one,
      dossier: world.dossier(one.job.id),
      faults: faults.past,
      attempts: attemptsOf(one),
      completed,
      ahead,
      throttled,
    });
  }

  async function keepEvidence(folder: string) {
    mkdirSync(folder, { recursive: true });
    for (const { name, output } of machines) writeFileSync(join(folder, `${name}.log`), output);
    writeFileSync(join(folder, 'faults.json'), JSON.stringify(faults.past));
    writeFileSync(join(folder, 'problems.txt'), people.problems.join('\n\n'));
    const throttle = [];
    for await (const fact of readFacts(client.temporal, throttleId('fleet', 'throttled')))
      throttle.push(fact);
    writeFileSync(join(folder, 'throttle.json'), JSON.stringify(throttle));
    for (const one of ended) {
      if (Object.values(RULES).every((rule) => violations(rule, one).length === 0)) continue;
      const events = [];
      if (one.failure?.type !== 'TaskNotFound')
        for await (const event of client.task(one.task).events()) events.push(event);
      const evidence = { ...one, dossier: world.dossier(one.job.id), attempts: attemptsOf(one), events };
      writeFileSync(join(folder, `${one.job.id}.json`), JSON.stringify(evidence));
    }
  }

  test.each(Object.entries(RULES))('%s', (_name, rule) => {
    expect(ended.length).toBeGreaterThanOrEqual(TASKS);
    expect(ended.flatMap((one) => violations(rule, one).map((text) => `${one.job.id}: ${text}`))).toEqual([]);
  });

  test('the median task does not take several times as long as usual', () => {
    expect(checkMedian(ended, cores)).toEqual([]);
  });

  test('workers record the attempts of each completed task', () => {
    expect(ended.filter((one) => one.used !== undefined && attemptsOf(one).length === 0)).toEqual([]);
  });

  test('a person decides only about interrupted effects, and each answer and undo arrives', () => {
    expect(people.problems).toEqual([]);
  });

  test('users undo completed tasks and edit turns', () => {
    expect(countUndone(ended, world, 'user').effects).toBeGreaterThan(0);
    expect(ended.filter(({ job }) => job.turn?.edit)).not.toEqual([]);
  });

  test('agents work in workspaces', () => {
    expect(countTrees(ended, world)).toBeGreaterThan(0);
  });

  test('steps share knowledge, and prompts have the facts of earlier tasks', () => {
    const { shared, shown } = countNotes(ended, world);
    expect(shared).toBeGreaterThan(0);
    expect(shown).toBeGreaterThan(0);
  });

  test('tasks call tasks, and the throttle reaches its limit', () => {
    expect(ended.filter(({ job, used }) => job.called && used)).not.toEqual([]);
    expect(countAtLimit(world)).toBeGreaterThan(0);
  });

  test('mapped rows are undone with their tasks, and tasks share a key', () => {
    expect(countRows(ended, world).undone).toBeGreaterThan(0);
    expect(ended.filter(({ job }) => job.queue?.after.length)).not.toEqual([]);
  });

  test('threads get notices of completed and of failed background jobs', () => {
    const statuses = ended.flatMap(({ job }) => world.dossier(job.id).notices);
    expect(new Set(statuses)).toEqual(new Set(['completed', 'failed']));
  });

  test('faults hit running steps', () => {
    expect(faults.past.filter(({ open }) => open > 0)).not.toEqual([]);
  });

  test('no worker ends by itself', () => {
    const crashed = machines.filter(
      ({ isInService, isRunning, crashes }) => (isInService && !isRunning) || crashes > 0,
    );
    expect(crashed.map(({ output }) => output)).toEqual([]);
  });
});
