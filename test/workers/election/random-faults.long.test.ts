// Three worker processes are killed, paused and disconnected at random while tasks run, on a real server.
import { setTimeout as delay } from 'node:timers/promises';
import { readFacts } from '../../../src/client/event-log/history-reader';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { DEFAULT_LEASE, IDLE_TIME } from '../../../src/core/election/election';
import { isRecord } from '../../../src/core/values/json';
import { LEADER_WORK } from '../../../src/core/naming/names';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import type { CliProcess } from '../../support/cli';
import { type LoggedTerm, expectOneHolderATerm } from '../../support/election-log';
import { SOAK, rounds } from '../../support/size';
import { Random } from '../../support/random';
import { TcpProxy } from '../../support/tcp-proxy';
import { TeamProcesses, logOf } from '../../support/team-processes';
import { key as makeKey } from '../extensions/stage';

const CADRE = 'faults';
const DURATION = rounds(5000, 20_000);
const WORKERS = rounds(2, 3);
const seed = Number(process.env['CADRE_TEST_SEED'] ?? (SOAK ? Date.now() % 1_000_000 : 7));
const random = new Random(seed);
const victims: Victim[] = [];
let team: TeamProcesses;

afterEach(async () => {
  for (const victim of victims.splice(0)) await victim.close();
  await team.close();
});

/** Worker process that is restarted after it was killed, with a proxy to the server. */
class Victim {
  private constructor(
    private readonly proxy: TcpProxy,
    private process: CliProcess,
  ) {}

  static async start(): Promise<Victim> {
    const proxy = await TcpProxy.listen(team.server.address);
    return new Victim(proxy, await team.worker(CADRE, proxy.address));
  }

  /** Causes a fault for a while. Resolves when the worker works again. */
  async suffer(): Promise<void> {
    const fault = random.oneOf(['kill', 'pause', 'cut', 'blackhole'] as const);
    const duration = random.between(200, 1.5 * DEFAULT_LEASE);
    if (fault === 'kill') {
      this.process.kill('SIGKILL');
      this.process = await team.worker(CADRE, this.proxy.address);
    } else if (fault === 'pause') {
      this.process.kill('SIGSTOP');
      await delay(duration);
      this.process.kill('SIGCONT');
    } else {
      this.proxy.set(fault);
      await delay(duration);
      this.proxy.set('pass');
    }
  }

  close(): Promise<void> {
    return this.proxy.close();
  }
}

/** Causes faults, usually in one worker and sometimes in all at once. */
async function harm(until: number): Promise<void> {
  await Promise.all(
    victims.map(async (victim) => {
      while (Date.now() < until) {
        await delay(random.between(0, DURATION / 4));
        await victim.suffer();
      }
    }),
  );
}

/** Starts pairs of a goal and a task that needs no leader agent. `longestPause`: in ms, between two pairs. */
async function startTasks(until: number, longestPause: number): Promise<TaskHandle<unknown>[]> {
  const tasks: TaskHandle<unknown>[] = [];
  while (Date.now() < until) {
    tasks.push(await team.task(CADRE, `task-${tasks.length}`, `take ${1 + (tasks.length % 3)} steps`));
    tasks.push(await team.definedTask(CADRE, `task-${tasks.length}`));
    await delay(random.between(0, longestPause));
  }
  return tasks;
}

/** Checks that the terms in the task's log never decrease, and that no completed step is scheduled again. */
function expectForward(log: readonly LoggedTaskEvent[]): void {
  let seen = 0;
  const completed = new Set<string>();
  for (const event of log) {
    if ('term' in event) {
      expect(event.term).toBeGreaterThanOrEqual(seen);
      seen = event.term;
    }
    if (event.type === 'stepCompleted') completed.add(event.step);
    if (event.type === 'stepScheduled') expect(completed).not.toContain(event.step);
  }
}

function isLeaderWork(activity: string): boolean {
  return LEADER_WORK.some((work) => work === activity);
}

/** Checks that each accepted result of a leader was started before the server granted a later term. */
async function expectBegunInItsTerm(
  { id }: TaskHandle<unknown>,
  terms: readonly LoggedTerm[],
): Promise<void> {
  const { temporal } = await team.client(CADRE);
  const begun = new Map<number, number>();
  const leaders = new Set<number>();
  for await (const fact of readFacts(temporal, id)) {
    if (fact.kind === 'activityScheduled' && isLeaderWork(fact.activityType)) leaders.add(fact.eventId);
    if (fact.kind === 'activityStarted') begun.set(fact.scheduledEventId, fact.time);
    if (fact.kind !== 'activityCompleted' || !leaders.has(fact.scheduledEventId)) continue;
    const term = isRecord(fact.result) ? Number(fact.result['term']) : Number.NaN;
    const later = terms.find((other) => other.term > term && other.taken !== undefined);
    expect(begun.get(fact.scheduledEventId)).toBeLessThanOrEqual(later?.taken ?? Number.POSITIVE_INFINITY);
  }
}

/** Checks that no task was planned in a lower term than one that a leader had taken before the task began. */
async function expectLatestTerm(task: TaskHandle<unknown>, terms: readonly LoggedTerm[]): Promise<void> {
  const log = await logOf(task);
  const began = log[0]?.time ?? Number.NaN;
  const latest = terms.findLast(({ taken = Infinity }) => taken < began);
  const planned = log.find((event) => event.type === 'planned');
  expect(planned?.term).toBeGreaterThanOrEqual(latest?.term ?? Number.NaN);
}

/** Checks that no attempt of a step started twice, and that each step has one idempotency key. */
function expectOneEffect(): void {
  const attempts = new Map<string, number>();
  const keys = new Map<string, Set<string>>();
  for (const { what, agent, task, step, attempt, key } of team.allActs()) {
    if (what !== 'began' || agent !== 'echo') continue;
    const of = `${task} ${step}`;
    attempts.set(`${of} ${attempt}`, (attempts.get(`${of} ${attempt}`) ?? 0) + 1);
    keys.set(of, (keys.get(of) ?? new Set()).add(key));
  }
  expect([...attempts].filter(([, times]) => times > 1)).toEqual([]);
  expect([...keys].filter(([, of]) => of.size > 1)).toEqual([]);
}

const SHORT_IDLE_TIME = 200;

test.each([
  { election: 'stays awake', keys: {}, idleTime: IDLE_TIME, duration: DURATION, longestPause: 400 },
  {
    election: 'often sleeps, in a team with a key',
    keys: { encryptionKeys: makeKey('one', 1) },
    idleTime: SHORT_IDLE_TIME,
    duration: 4 * DURATION,
    longestPause: 4 * SHORT_IDLE_TIME,
  },
])(
  `with any faults of the workers and an election that $election, every task completes, with increasing terms (CADRE_TEST_SEED=${seed})`,
  async ({ keys, idleTime, duration, longestPause }) => {
    team = await TeamProcesses.start({ idleTime, ...keys });
    victims.push(...(await Promise.all(Array.from({ length: WORKERS }, () => Victim.start()))));
    await (idleTime === IDLE_TIME ? team.leader(CADRE) : team.sleeps(CADRE));
    const until = Date.now() + duration;
    const [tasks] = await Promise.all([startTasks(until, longestPause), harm(until)]);
    await Promise.all(tasks.map((task) => task.result()));
    const terms = await team.terms(CADRE);
    expect(team.acts('planner', tasks[0]?.id ?? '')).not.toEqual([]);
    expectOneHolderATerm(terms);
    for (const task of tasks) {
      expectForward(await logOf(task));
      await expectBegunInItsTerm(task, terms);
      await expectLatestTerm(task, terms);
    }
    expectOneEffect();
  },
);
