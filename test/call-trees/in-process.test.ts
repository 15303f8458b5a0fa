/** Random call trees with `callTask`. `rules.ts` has the rules, and `check.ts` the environment variables. */
import { Replica } from 'cadre/knowledge';
import { callTask } from 'cadre/testing';
import { MemoryArtifacts } from '../../src/testing/memory-artifacts';
import { rounds } from '../support/size';
import { TemporaryFolder } from '../support/temporary-folder';
import { HAS_DEFAULT_SEEDS, checkOutcomes, chooseTrees } from './check';
import type { Views } from './collections';
import { Journal } from './journal';
import { pack } from './part';
import type { Outcome } from './rules';
import { SITUATIONS, listUnreached } from './situations';
import { defineTreeTeam } from './team';
import type { Tree } from './tree';

const TREES_PER_TEST = 20;

const folder = new TemporaryFolder();
const journal = new Journal(folder.path);
const config = defineTreeTeam(journal);
const played: Outcome[] = [];
let plays = 0;

afterAll(() => folder.remove());

test.each(chooseTrees('process', rounds(20, 300), TREES_PER_TEST))(
  'the trees of the seeds %i to %i keep the rules',
  async (_first, _last, trees) => {
    const outcomes: Outcome[] = [];
    for (const tree of trees) outcomes.push(await play(tree));
    played.push(...outcomes);
    await expect(checkOutcomes(outcomes, play)).resolves.toBeUndefined();
  },
);

test('the default seeds reach every situation', () => {
  expect(HAS_DEFAULT_SEEDS ? listUnreached(SITUATIONS, played) : []).toEqual([]);
});

async function play(tree: Tree): Promise<Outcome> {
  plays += 1;
  const name = `tree${plays}`;
  const stores = { knowledge: Replica.create('team'), artifacts: new MemoryArtifacts() };
  const options = { ...stores, config, full: true, context: { user: name } as never };
  const failure = await callTask('task', pack(name, 0, tree), options).then(
    () => undefined,
    (error: Error) => error.message,
  );
  const saved = (await callTask('inspect', { tree: name }, options)) as Views;
  return { tree, reads: journal.list(name), saved, ...(failure !== undefined && { failure }) };
}
