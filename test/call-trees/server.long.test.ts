/** Random call trees on a real server, with votes, resumes and a killed worker. `check.ts` has the environment variables. */
import { type DevServer, startDevServer } from '../support/dev-server';
import { Random } from '../support/random';
import { rounds } from '../support/size';
import { HAS_DEFAULT_SEEDS, checkOutcomes, chooseTrees } from './check';
import type { Outcome } from './rules';
import { SERVER_SITUATIONS, SITUATIONS, listUnreached } from './situations';
import { Stage } from './stage';
import { type Tree, listActions } from './tree';

const TREES_PER_TEST = 10;
const TIME_LIMIT = 20 * 60_000;

const played: Outcome[] = [];

let server: DevServer;
beforeAll(async () => {
  server = await startDevServer();
});
afterAll(() => server.stop());

test.each(chooseTrees('server', rounds(10, 300), TREES_PER_TEST))(
  'the trees of the seeds %i to %i keep the rules although their worker is killed',
  async (first, _last, trees) => {
    const stage = await Stage.start(server.address, `trees${first}`);
    try {
      // A model call that a kill interrupts keeps its reservation for ten minutes, so budgets come after the kill.
      const unlimited = trees.filter(({ budget }) => budget === undefined);
      const limited = trees.filter(({ budget }) => budget !== undefined);
      // The trees run at once, so one kill hits them all. A second could use up the attempts of a step.
      const killer = unlimited.find((tree) => drawKill(tree) !== undefined);
      const play = (tree: Tree) => stage.play(tree, tree === killer ? drawKill(tree) : undefined);
      const outcomes = await Promise.all(unlimited.map(play));
      outcomes.push(...(await Promise.all(limited.map(play))));
      played.push(...outcomes);
      await checkOutcomes(outcomes, (tree) => stage.play(tree));
      expect(stage.kills).toBe(killer === undefined ? 0 : 1);
    } finally {
      await stage.close();
    }
  },
  TIME_LIMIT,
);

test('the default seeds reach every situation', () => {
  const situations = { ...SITUATIONS, ...SERVER_SITUATIONS };
  expect(HAS_DEFAULT_SEEDS ? listUnreached(situations, played) : []).toEqual([]);
});

/** Returns the id of a random change, if the tree has one. */
function drawKill({ seed, actions }: Tree): number | undefined {
  const changes = listActions(actions).filter((action) => action.kind === 'change');
  return changes.length === 0 ? undefined : new Random(seed).oneOf(changes).id;
}
