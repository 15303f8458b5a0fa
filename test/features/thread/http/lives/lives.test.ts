/**
 * Random lives of a chat with two pages. `operations.ts` has the steps, and `rules.ts` the rules.
 *
 * - `CADRE_TEST_SEEDS=7,40-60` chooses the seeds, and `CADRE_TEST_STORE=postgres` the store.
 * - `CADRE_TEST_STEPS='A send(book); A retry'` repeats the steps of a failure with these seeds.
 * - `CADRE_TEST_SHRINK` and `CADRE_TEST_PATIENCE` limit the shrinking and each wait, in ms.
 */
import { rounds } from '../../../../support/long';
import { type Plan, runLives, shrink } from './run-lives';
import { type Stage, startStage } from './stage';

const LIVES_PER_TEST = 20;
const TIME_LIMIT = 20 * 60_000;
const { CADRE_TEST_SEEDS, CADRE_TEST_STEPS, CADRE_TEST_STORE, CADRE_TEST_SHRINK = 120_000 } = process.env;

const seeds = (CADRE_TEST_SEEDS ?? `1-${rounds(20, 300)}`).split(',').flatMap((range) => {
  const [first = 0, last = first] = range.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
});
const batches = seeds.flatMap((_seed, index) =>
  index % LIVES_PER_TEST === 0 ? [seeds.slice(index, index + LIVES_PER_TEST)] : [],
);

let stage: Stage;
beforeAll(async () => {
  stage = await startStage(CADRE_TEST_STORE === 'postgres');
  await stage.waitForWorker();
});
afterAll(() => stage.close());

async function findFailures(plans: readonly Plan[]): Promise<string> {
  const failed = (await runLives(stage, plans)).filter(({ failure }) => failure);
  const deadline = Date.now() + Number(CADRE_TEST_SHRINK);
  const reports: string[] = [];
  for (const outcome of failed) reports.push((await shrink(stage, outcome, deadline)).failure?.report ?? '');
  return reports.join('\n\n');
}

test.each(batches.map((batch) => [batch[0], batch.at(-1), batch] as const))(
  'the lives of the seeds %i to %i keep the rules',
  async (_first, _last, batch) => {
    const steps = CADRE_TEST_STEPS?.split('; ');
    expect(await findFailures(batch.map((seed) => ({ seed, ...(steps && { steps }) })))).toBe('');
  },
  TIME_LIMIT,
);

// The steps of a seed vary with the timing, so the guards and the earlier faults have fixed steps.
const KNOWN_LIVES = [
  'A send; B send(book); A retry',
  'A send(pay); B focus; B send(think); A stop',
  'B send(think); A send; A stop hasty; A editLast hasty',
  'A send(pay); A remount; A send hasty',
  'A send(book pay); A terminate; A approve',
  'A send(locate think); A output; A stop; B focus',
  'A send(research); A finishWork; A send(book); A send(book); A editFirst',
  'A send(book); A expire; A retry; A stop quick',
];

test(
  'the lives with fixed steps keep the rules',
  async () => {
    expect(await findFailures(KNOWN_LIVES.map((steps, seed) => ({ seed, steps: steps.split('; ') })))).toBe(
      '',
    );
  },
  TIME_LIMIT,
);
