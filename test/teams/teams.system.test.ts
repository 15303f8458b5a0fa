/**
 * Random teams on a real server. `draw.ts` draws them, and `rules.ts` has the rules.
 *
 * - `CADRE_TEST_SEEDS=7,40-60` chooses the seeds, and `CADRE_TEST_STORE=postgres` the store.
 * - `CADRE_TEST_TEAM` repeats the team that a failure has printed.
 * - `CADRE_TEST_SHRINK` and `CADRE_TEST_PATIENCE` limit the shrinking and each task, in ms.
 */
import { mapConcurrently } from '../../src/util/map-concurrently';
import { SOAK, rounds } from '../support/size';
import { readSeeds, splitSeeds } from '../support/seeds';
import { drawTeam } from './draw';
import { addBoard } from './draw-board';
import { drawWorkTeam } from './draw-work';
import type { Outcome } from './outcome';
import { Processes } from './processes';
import { removeFaults } from './remove-faults';
import { findViolations, formatViolation, shrink } from './shrink';
import { SITUATIONS } from './situations';
import { type Stage, startStage } from './stage';
import type { Team } from './team';
import { formatRates } from './warning-rules';
import { listFlaws } from './world-rules';

const TEAMS_PER_TEST = 20;
const WORK_TEAMS_PER_TEST = 50;
const TEAMS_AT_ONCE = 10;
/** Every seventh team also runs without its faults. */
const FAULTLESS_EVERY = 7;
const TIME_LIMIT = 20 * 60_000;
const { CADRE_TEST_SEEDS, CADRE_TEST_TEAM, CADRE_TEST_STORE, CADRE_TEST_SHRINK = 120_000 } = process.env;

const batches: Team[][] = CADRE_TEST_TEAM
  ? [[JSON.parse(CADRE_TEST_TEAM) as Team]]
  : splitSeeds(readSeeds(rounds(20, 200)), TEAMS_PER_TEST).map((seeds) =>
      seeds.map((seed) => addBoard(drawTeam(seed, SOAK), SOAK)),
    );
const outcomes: Outcome[] = [];

let stage: Stage;
beforeAll(async () => {
  stage = await startStage(new Processes(), { usesPostgres: CADRE_TEST_STORE === 'postgres' });
});
afterAll(() => stage.close());

async function reportViolations(teams: readonly Team[]) {
  const ended = await mapConcurrently(teams, TEAMS_AT_ONCE, (team) => stage.play(team));
  outcomes.push(...ended);
  const violations = (await Promise.all(ended.map(findViolations))).flat();
  const deadline = Date.now() + Number(CADRE_TEST_SHRINK);
  const reports: string[] = [];
  for (const violation of violations) reports.push(formatViolation(await shrink(stage, violation, deadline)));
  return reports.join('\n\n');
}

test.each(batches.map((teams) => [teams[0]?.seed, teams.at(-1)?.seed, teams] as const))(
  'the teams of the seeds %i to %i keep the rules',
  async (_first, _last, teams) => {
    const copied = CADRE_TEST_TEAM ? [] : teams.filter(({ seed }) => seed % FAULTLESS_EVERY === 0);
    expect(await reportViolations([...teams, ...copied.map(removeFaults)])).toBe('');
  },
  TIME_LIMIT,
);

(CADRE_TEST_TEAM ? describe.skip : describe)('small teams', () => {
  test.each(
    splitSeeds(readSeeds(rounds(30, 200)), WORK_TEAMS_PER_TEST).map(
      (seeds) => [seeds[0], seeds.at(-1), seeds] as const,
    ),
  )(
    'the teams with failing and repeated writes of the seeds %i to %i keep the rules',
    async (_first, _last, seeds) => {
      expect(await reportViolations(seeds.map(drawWorkTeam))).toBe('');
    },
    TIME_LIMIT,
  );
});

test('the default seeds reach every situation', () => {
  const counts = Object.entries(SITUATIONS).map(([name, holds]) => ({
    name,
    count: outcomes.filter(holds).length,
  }));
  const crashes = outcomes.filter(({ ledger }) => ledger.hasCrashed).length;
  const lines = counts.map(({ name, count }) => `${String(count).padStart(5)} ${name}\n`);
  process.stderr.write(
    `\n${outcomes.length} teams, ${crashes} of them with a killed worker:\n${lines.join('')}`,
  );
  process.stderr.write(`\n${formatRates(outcomes)}`);
  const completed = outcomes.filter(({ failure }) => failure === undefined);
  const wrong = completed.filter(({ ledger }) => listFlaws(ledger).length > 0);
  process.stderr.write(`\n${wrong.length} of ${completed.length} completed runs have a wrong world\n`);
  const isDefault = (CADRE_TEST_SEEDS ?? CADRE_TEST_TEAM) === undefined;
  expect(counts.filter(({ count }) => isDefault && count === 0)).toEqual([]);
});
