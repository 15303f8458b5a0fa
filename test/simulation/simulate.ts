/** Chooses and runs schedules. The seed `17,crash@4` is scenario 17 with a crash at fault point 4. */
import { parseArgs } from 'node:util';
import { Random } from '../support/random';
import { FAULTS, type Fault } from './cluster';
import { chance, randomScenario } from './scenario';
import { SimulatedBatch } from './simulated-batch';
import { VirtualClock } from './virtual-clock';

export interface Report {
  schedules: number;
  scenarios: number;
  /** Number of schedules with a budget block. */
  withBlocks: number;
  /** Number of crashes by fault point. */
  readonly crashes: Record<string, number>;
  /** The first violation in each scenario. `after`: the number of schedules so far. */
  readonly violations: { seed: string; after: number; violation: string }[];
}

/** One in this many scenarios crashes at each of its fault points. More scenarios fit in that way. */
const EXHAUSTIVE_EVERY = 10;
const RANDOM_SCHEDULES = 8;

const clock = new VirtualClock();

/** Runs the command line of `run.js`. Returns true if no schedule broke a guarantee. */
export async function simulate(print: (line: string) => void): Promise<boolean> {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    options: { seed: text, schedules: text, from: text, scenarios: text, endings: text },
  });
  if (values.seed !== undefined) return (await runSchedule(values.seed, print)).world.violations.length === 0;
  if (values.endings !== undefined) {
    const endings: (readonly string[])[] = [];
    for (let seed = 0; seed < Number(values.endings); seed += 1)
      endings.push((await runSchedule(`${seed}`)).endings);
    print(JSON.stringify(endings));
    return true;
  }
  const report = await explore(
    Number(values.from ?? 0),
    Number(values.schedules ?? 1000),
    Number(values.scenarios ?? Infinity),
  );
  print(JSON.stringify(report, undefined, 2));
  return report.violations.length === 0;
}

/** Runs `count` schedules, or fewer if `scenarios` scenarios have fewer. */
async function explore(from: number, count: number, scenarios: number): Promise<Report> {
  const report: Report = { schedules: 0, scenarios: 0, withBlocks: 0, crashes: {}, violations: [] };
  for (; report.schedules < count && report.scenarios < scenarios; report.scenarios += 1) {
    const scenario = from + report.scenarios;
    const seeds = [`${scenario}`];
    // The first schedule has no faults. It finds the fault points, and adds the other schedules.
    for (const seed of seeds) {
      const { world, cluster } = await runSchedule(seed);
      report.schedules += 1;
      if (world.blocks > 0) report.withBlocks += 1;
      if (seeds.length === 1) seeds.push(...faultySeeds(scenario, cluster.passed.length));
      for (const [number, fault] of parseSeed(seed).faults) {
        const point = cluster.passed[number];
        if (fault === 'crash' && point !== undefined)
          report.crashes[point] = (report.crashes[point] ?? 0) + 1;
      }
      const [violation] = world.violations;
      if (violation !== undefined) report.violations.push({ seed, after: report.schedules, violation });
      if (violation !== undefined || report.schedules === count) break;
    }
  }
  return report;
}

function* faultySeeds(scenario: number, points: number): Generator<string> {
  const random = new Random(~scenario);
  for (let schedule = 0; schedule < RANDOM_SCHEDULES; schedule += 1) {
    let seed = `${scenario}`;
    let point = Math.floor(random.between(0, points));
    do {
      seed += `,${random.oneOf(FAULTS)}@${point}`;
      point += Math.floor(random.between(1, 12));
    } while (chance(random, 0.4));
    yield seed;
  }
  if (scenario % EXHAUSTIVE_EVERY !== 0) return;
  for (let point = 0; point < points; point += 1) yield `${scenario},crash@${point}`;
}

async function runSchedule(seed: string, trace?: (line: string) => void): Promise<SimulatedBatch> {
  const { number, faults } = parseSeed(seed);
  const scenario = randomScenario(number);
  trace?.(JSON.stringify(scenario));
  const batch = new SimulatedBatch(scenario, number, faults, trace);
  const fail = (error: unknown): void => batch.world.check(false, String(error));
  process.on('unhandledRejection', fail);
  await clock.run(() => batch.execute()).catch(fail);
  process.off('unhandledRejection', fail);
  return batch;
}

function parseSeed(seed: string): { number: number; faults: Map<number, Fault> } {
  if (!new RegExp(`^\\d+(,(${FAULTS.join('|')})@\\d+)*$`).test(seed))
    throw new Error(`Expected \`--seed\` to look like 17,crash@4, got ${seed}`);
  const [number, ...faults] = seed.split(',');
  const pairs = faults.map((one) => one.split('@'));
  return {
    number: Number(number),
    faults: new Map(pairs.map(([fault, at]) => [Number(at), fault as Fault])),
  };
}
