// Runs the cells of test/guarantees on the real stack, with a key, metrics and traces. `-t 'batch row|search'`
// selects a column and the search. CADRE_TEST_PLAIN=1 is the control run, without those three.
import { defineCells, isInCi } from '../guarantees/define-cells';
import { CRASH_ROWS, PLAIN_ROWS } from '../guarantees/rows';
import { Stage } from '../guarantees/stage/stage';
import { CAN_INSTALL, INSTALL_TIMEOUT } from '../support/stack/install';
import { PLACES, RealStack } from '../support/stack/real-stack';
import { SOAK } from '../support/size';

const plain = process.env['CADRE_TEST_PLAIN'] === '1';
/** Texts of the scenarios. Shorter ones would also occur in random data. */
const SECRETS = {
  input: '"previous":',
  context: 'user-4711',
  instructions: 'Look it up',
  toolInput: '{"cell":',
  result: 'substituted',
  error: 'c was refused',
  question: 'Which city?',
};

(CAN_INSTALL ? describe : describe.skip)('stack:', () => {
  let stack: RealStack;
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start(async (server) => (stack = await RealStack.start({ ...server, plain })));
  }, INSTALL_TIMEOUT);
  afterAll(() => stage?.close());

  describe('cell', () => {
    defineCells(
      () => stage,
      [...PLAIN_ROWS, ...CRASH_ROWS],
      (row, path) => SOAK || isInCi(row, path),
    );
  });

  describe('the search afterwards', () => {
    if (plain) {
      test(
        'finds the inputs in the database',
        async () => {
          expect(await stack.search('database', SECRETS)).toHaveProperty('input');
        },
        INSTALL_TIMEOUT,
      );
    } else {
      test.each(PLACES)(
        'finds no secret in the %s',
        async (place) => {
          expect(await stack.search(place, SECRETS)).toEqual({});
        },
        INSTALL_TIMEOUT,
      );
    }
  });
});
