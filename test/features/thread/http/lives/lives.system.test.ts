/**
 * Random lives of a chat with two pages. `operations.ts` has the steps, and `rules.ts` the rules. Each life ends with the
 * erasure of its user: `ending.ts` has the states before it, and `erasure.ts` the rules.
 *
 * - `CADRE_TEST_SEEDS=7,40-60` chooses the seeds, and `CADRE_TEST_STORE=postgres` the store.
 * - `CADRE_TEST_STEPS='A send(book); A retry'` repeats the steps of a failure with these seeds.
 * - `CADRE_TEST_ENDING='job approval killed@12'` repeats its ending.
 * - `CADRE_TEST_SHRINK` and `CADRE_TEST_PATIENCE` limit the shrinking and each wait, in ms.
 */
import { omitUndefined } from '../../../../../src/core/values/omit-undefined';
import { rounds } from '../../../../support/size';
import { readSeeds, splitSeeds } from '../../../../support/seeds';
import { Neighbour } from './neighbour';
import { type Plan, runLives, shrink } from './run-lives';
import { SITUATIONS } from './situations';
import { type Stage, startStage } from './stage';

const LIVES_PER_TEST = 20;
const TIME_LIMIT = 20 * 60_000;
const { CADRE_TEST_STEPS, CADRE_TEST_ENDING, CADRE_TEST_STORE, CADRE_TEST_SHRINK = 120_000 } = process.env;

const batches = splitSeeds(readSeeds(rounds(4, 300)), LIVES_PER_TEST);

let stage: Stage;
let neighbour: Neighbour;
beforeAll(async () => {
  stage = await startStage(CADRE_TEST_STORE === 'postgres');
  await stage.waitForWorker();
  neighbour = new Neighbour(stage);
  await neighbour.moveIn();
});
afterAll(() => stage.close());

async function findFailures(plans: readonly Plan[]): Promise<string> {
  const failed = (await runLives(stage, neighbour, plans)).filter(({ failure }) => failure);
  const deadline = Date.now() + Number(CADRE_TEST_SHRINK);
  const reports: string[] = [];
  for (const outcome of failed)
    reports.push((await shrink(stage, neighbour, outcome, deadline)).failure?.report ?? '');
  return reports.join('\n\n');
}

test.each(batches.map((batch) => [batch[0], batch.at(-1), batch] as const))(
  'the lives of the seeds %i to %i keep the rules',
  async (_first, _last, batch) => {
    const given = omitUndefined({
      steps: CADRE_TEST_STEPS?.split('; ').filter(Boolean),
      ending: CADRE_TEST_ENDING,
    });
    expect(await findFailures(batch.map((seed) => ({ seed, ...given })))).toBe('');
  },
  TIME_LIMIT,
);

// The steps of a seed vary with the timing, so the guards and the earlier faults have fixed steps.
// The index of a life is its seed, which chooses its tenant and its first model. So add new lives at the end.
const KNOWN_LIVES = [
  ['A send; B send(book); A retry', 'job expired approval'],
  ['A send(pay); B focus; B send(think); A stop', 'queue watched'],
  ['B send(think); A send; A stop hasty; A editLast hasty', 'terminated'],
  ['A send(pay); A remount; A send hasty', 'photos refused title browser'],
  ['A send(book pay); A terminate; A approve', 'fork expired killed@12'],
  ['A send(locate think); A output; A stop; B focus', 'send@3'],
  ['A send(research); A finishWork; A send(book); A send(book); A editFirst', 'setTitle@8'],
  ['A send(archivist); A send(archivist book); A retry; A editFirst(archivist); A send(archivist)', ''],
  ['A send(book); A expire; A retry; A stop quick', 'queue killed@2'],
  [
    'A send(pay) loses-response; A visit(stop); A sendOverQuota; A send(locate) loses-response; A visit(retry)',
    '',
  ],
  ['A send(book); A sendAndWait(budget); A send(ponder); A stop', 'deleted'],
  ['A send(locate); A output; A send(locate); A output; A send(book pay); A dismiss', 'approval'],
  ['A send(photo book); A switchModel; A send; A switchModel; A sendAndWait(provider)', ''],
  ['A switchModel; A send(rent book think); A stop; A send', ''],
] as const;

test(
  'the lives with fixed steps keep the rules, and reach every situation',
  async () => {
    stage.reached.clear();
    expect(
      await findFailures(
        KNOWN_LIVES.map(([steps, ending], seed) => ({ seed, ending, steps: steps.split('; ') })),
      ),
    ).toBe('');
    expect(SITUATIONS.filter((situation) => !stage.reached.has(situation))).toEqual([]);
  },
  TIME_LIMIT,
);

test('no late write brings back the words of an erased user', async () => {
  const find = await stage.search.scan();
  const remaining = find(neighbour.user.words);
  expect(find('private-').filter((place) => !remaining.includes(place))).toEqual([]);
});

test('a second user continues their chat after all erasures', async () => {
  await expect(neighbour.checkNextMessage()).resolves.toBeUndefined();
});
