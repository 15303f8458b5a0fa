/**
 * Random teams under planned stops. Each call, and each attempt of a code agent, is shorter than the grace. So no write
 * and no model call may be repeated, and no step may wait for a person because of a stop.
 */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mapConcurrently } from '../../src/util/map-concurrently';
import { until } from '../support/cli';
import { controllerTest } from '../support/controller';
import { HAS_POSTGRES } from '../support/postgres-server';
import { readSeeds } from '../support/seeds';
import { SOAK, rounds } from '../support/size';
import { drawSlowTeam } from './draw-slow';
import { Functions } from './functions';
import type { Outcome } from './outcome';
import { Processes } from './processes';
import { type Violation, findViolations, formatViolation } from './shrink';
import { type Stage, startStage } from './stage';
import { type TimedRequest, listOpen } from './traffic';
import type { Stop } from './workers';

const TEAMS = readSeeds(rounds(12, 100)).map(drawSlowTeam);
/** With more, two cores cannot record the open calls within the grace. */
const TEAMS_AT_ONCE = 12;
/** A rolling restart replaces both workers, one after the other. */
const STOPS = 2 * rounds(2, 10);
/** Time in ms for which a stop waits for the kind of call at which it aims. After that, any call will do. */
const AIM_PATIENCE = 10_000;
/** Time in ms that a call must still be open, so that the signal arrives before the reply. */
const SIGNAL_DELAY = 200;
const TIME_LIMIT = 30 * 60_000;

const GROUPS: Readonly<Record<string, (request: TimedRequest) => boolean>> = {
  'model calls': ({ kind }) => kind === 'model',
  'mails of tools': ({ kind }) => kind === 'mail',
  'mails of long agents': isOfLongAgent,
  'mails with `once`': ({ kind }) => kind === 'once',
  bookings: ({ kind }) => kind === 'book',
  compensations: ({ kind }) => kind === 'undo',
  'calls with a budget': ({ team }) => team.budget !== undefined,
  'calls in maps': ({ team }) => team.host === 'map',
  'calls in chats': ({ team }) => team.host === 'chat',
};
/** The groups that stops must meet. A few stops cannot meet them all. */
const REQUIRED = SOAK ? Object.keys(GROUPS) : ['model calls', 'mails of long agents'];

let stage: Stage;
afterEach(() => stage.close());

(HAS_POSTGRES ? test : test.skip)(
  'rolling restarts on PostgreSQL repeat no call and ask no person',
  async () => {
    const workers = new Processes();
    stage = await startStage(workers, { usesPostgres: true, ignoresKeys: true });
    await workers.add();
    const playing: Promise<Outcome>[] = [];
    for (let stop = 1; stop <= STOPS; stop += 1) {
      // Each stop gets its share of new tasks, so that the work lasts for all stops on any machine.
      const teams = TEAMS.slice(playing.length, Math.ceil((TEAMS.length * stop) / STOPS));
      await until(() => stage.countRunning() < TEAMS_AT_ONCE, TIME_LIMIT);
      playing.push(...teams.map((team) => stage.play(team)));
      await workers.replaceOldest((worker) => waitForOpenCall(worker, workers.stops));
    }
    await expectHarmlessStops(await Promise.all(playing), workers, STOPS * 0.75);
  },
  TIME_LIMIT,
);

controllerTest(
  'functions with a time limit of 30 s repeat no call and ask no person',
  async () => {
    const workers = await Functions.create();
    stage = await startStage(workers, { ignoresKeys: true });
    const outcomes = await mapConcurrently(TEAMS, TEAMS_AT_ONCE, (team) => stage.play(team));
    await expectHarmlessStops(outcomes, workers, rounds(1, 10));
  },
  TIME_LIMIT,
);

/** Every other stop aims at a long agent, and the others at the groups that no stop has met yet. */
function waitForOpenCall(worker: number, earlier: readonly Stop[]): Promise<void> {
  const met = listMet(stage.listRequests(), earlier);
  const aims =
    earlier.length % 2 === 0 ? [isOfLongAgent] : Object.values(GROUPS).filter((holds) => !met.some(holds));
  const aimsUntil = Date.now() + (aims.length > 0 ? AIM_PATIENCE : 0);
  return until(() => {
    const open = listOpen(stage.listRequests(), worker, Date.now() + SIGNAL_DELAY);
    if (Date.now() < aimsUntil) return aims.some((holds) => open.some(holds));
    return open.length > 0 || stage.countRunning() === 0;
  }, TIME_LIMIT);
}

/** True for a mail of a model agent whose attempt would outlast the grace. */
function isOfLongAgent({ kind, team }: TimedRequest): boolean {
  return kind === 'mail' && team.pace === 'slow';
}

/** Returns the requests that were open when their worker began to stop. */
function listMet(requests: readonly TimedRequest[], stops: readonly Stop[]): TimedRequest[] {
  return stops.flatMap(({ worker, at }) => listOpen(requests, worker, at));
}

/** `minimum`: the number of stops that must have met an open call. */
async function expectHarmlessStops(
  outcomes: readonly Outcome[],
  { stops, problems, log }: Processes | Functions,
  minimum: number,
): Promise<void> {
  const requests = stage.listRequests();
  const busyStops = stops.filter((stop) => listMet(requests, [stop]).length > 0).length;
  const counts = Object.entries(GROUPS).map(([name, holds]) => ({
    name,
    all: requests.filter(holds).length,
    met: listMet(requests, stops).filter(holds).length,
  }));
  const lines = counts.map(({ name, all, met }) => `${String(met).padStart(5)} of ${all} ${name}\n`);
  process.stderr.write(
    `\n${outcomes.length} teams. ${busyStops} of ${stops.length} stops met open calls:\n${lines.join('')}`,
  );

  const violations = (await Promise.all(outcomes.map(findViolations))).flat();
  const reports = [...violations.map(formatViolation), ...problems];
  if (reports.length > 0) reports.push(stops.map(formatStop).join('\n'), await saveEvidence(log, violations));
  expect(reports.join('\n\n')).toBe('');

  expect(busyStops).toBeGreaterThanOrEqual(minimum);
  expect(counts.filter(({ name, met }) => REQUIRED.includes(name) && met === 0)).toEqual([]);
}

function formatStop({ worker, at }: Stop): string {
  return `Worker ${worker} began to stop at ${new Date(at).toISOString()}`;
}

/** A seed does not repeat the moments of the stops, so a failure keeps the workers' log and the histories. */
async function saveEvidence(log: string, violations: readonly Violation[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-stops-'));
  writeFileSync(join(folder, 'workers.log'), log);
  for (const { team, task, requests } of new Set(violations.map(({ outcome }) => outcome))) {
    const history = await stage.client.temporal.workflow.getHandle(task.id).fetchHistory();
    const calls = requests.map(({ team: _team, ...request }) => request);
    writeFileSync(join(folder, `seed${team.seed}.json`), JSON.stringify({ calls, history }));
  }
  return `The logs and histories are in ${folder}`;
}
