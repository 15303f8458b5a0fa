// The board in a team that has only functions. `test/lint/queries.test.ts` ensures that its query wakes them.
import { step } from '../../support/agents';
import { FunctionCadre } from '../../support/function-cadre';

const SOURCE = `
const values = async (board) => (await board.read()).map(({ value }) => value);
const agents = [
  agent('poster', async (input, { board }) => (await board.post(input), values(board))),
  agent('counter', async (count, { board, checkpoint, lastCheckpoint = 0, signal }) => {
    for (let number = lastCheckpoint + 1; number <= count; number += 1) {
      await delay(500, null, { signal });
      await board.post(number);
      checkpoint(number);
    }
    return values(board);
  }),
];
`;

let cadre: FunctionCadre;
afterEach(() => cadre.close());

test('a step posts in each invocation, also while its function stops', async () => {
  cadre = await FunctionCadre.start({ source: SOURCE, timeout: 12, options: '{ grace: 2000 }' });
  await cadre.emulator.settled();
  const steps = [
    step('post', 'poster', { input: 'first' }),
    step('count', 'counter', { input: 25, needs: ['post'] }),
  ];
  const task = await cadre.client.start({ goal: 'to count', plan: { steps } });
  const numbers = Array.from({ length: 25 }, (_, index) => index + 1);
  expect(await task.result()).toEqual({ count: ['first', ...numbers] });
  expect(cadre.emulator.invocations.length).toBeGreaterThan(2);
}, 120_000);
