// The trust rule on each path by which text reaches a model. `paths.ts` has the table, and a new path adds a row.
import { listUselessAdvice } from './advice';
import { type Cell, type Check, type Row, describeProbe } from './cells';
import { PATHS } from './paths';
import { type Teams, startTeams } from './start-teams';
import { Trial } from './trial';

const COLUMNS: Record<keyof Row, string> = {
  guard: 'the guard is kept',
  trusted: 'trusted text stays trusted',
  speaker: 'words keep their speaker',
};

const CHECKS = Object.entries(PATHS).flatMap(([path, row]) =>
  Object.entries(COLUMNS).flatMap(([column, rule]): [string, Check][] => {
    const cell: Cell = row[column as keyof Row];
    if ('notApplicable' in cell) return [];
    return [[cell.limit === undefined ? `${path}: ${rule}` : `${path}, limit: ${cell.limit}`, cell]];
  }),
);

let teams: Teams;
const trials = new Map<Check, Promise<Trial>>();

beforeAll(async () => {
  teams = await startTeams();
});
afterAll(() => teams.close());

async function run({ scenario, team = 'usual' }: Check): Promise<Trial> {
  const trial = new Trial(teams.clients[team]);
  await scenario(trial);
  await trial.probe;
  return trial;
}

/** Runs each check once, although two tests read its trial. */
function runOnce(check: Check): Promise<Trial> {
  const trial = trials.get(check) ?? run(check);
  trials.set(check, trial);
  return trial;
}

test.concurrent.each(CHECKS)('%s', async (_title, check) => {
  const { probe } = await runOnce(check);
  expect(describeProbe(await probe, check.text)).toMatchObject(check.expected);
});

test('no question advises a setting that is already made', async () => {
  const useless: string[] = [];
  for (const [title, check] of CHECKS)
    useless.push(...listUselessAdvice(await runOnce(check)).map((question) => `${title}: ${question}`));
  expect(useless).toEqual([]);
});
