// A team with a key and the default lease, with worker processes on a real server.
import { setTimeout as delay } from 'node:timers/promises';
import { DEFAULT_LEASE } from '../../../src/core/election/election';
import { expectReadableWithoutKey } from '../../support/election-log';
import { TeamProcesses } from '../../support/team-processes';
import { key } from '../extensions/stage';

/** The SDK regards an activity as timed out 5 s after its heartbeat timeout, and then drops its result. */
const SDK_TIMEOUT = DEFAULT_LEASE + 5000;
let team: TeamProcesses;

beforeAll(async () => {
  team = await TeamProcesses.start({ idleTime: 1000, encryptionKeys: key('one', 1) });
});
afterEach(() => team.stopWorkers());
afterAll(() => team.close());

test('a leader reports a higher term and a sleep in clear text, also after the SDK has given its term up', async () => {
  const cadre = 'surpassed';
  const far = Math.floor(Date.now() / 1000) + 1_000_000;
  const fixed = await team.workerOf({ cadre, term: far });
  const plan = { steps: [{ id: 'wait', agent: 'gate', instruction: 'wait' }] };
  team.hold('gate', 'ahead');
  const ahead = await (await team.client(cadre)).start({ goal: 'wait', plan }, { id: 'ahead' });
  await team.waits('gate', 'ahead');
  fixed.kill('SIGKILL');

  // The open decision keeps the election awake.
  await team.workerOf({ cadre });
  team.hold('planner', 'slow');
  const slow = await team.task(cadre, 'slow');
  const { term: low } = await team.waits('planner', 'slow');
  await delay(SDK_TIMEOUT + 500);
  team.release('gate', 'ahead');
  await ahead.result();
  team.release('planner', 'slow');
  await slow.result();

  const { term } = await team.sleeps(cadre, far);
  // The checks that follow a wake outlast the short idle time here, so they can begin further terms.
  const stepTerm = await team.readStepTerm(cadre, 'after');
  expect(stepTerm).toBeGreaterThanOrEqual(term);
  expect(stepTerm).toBeLessThanOrEqual((await team.sleeps(cadre)).term);
  const refused = (await team.terms(cadre)).find(({ reason }) => reason?.includes('higher term'));
  expect(refused).toMatchObject({ how: 'failed', reason: `A task has seen the higher term ${far}` });
  expect(refused?.term).toBeGreaterThanOrEqual(low);
  await expectReadableWithoutKey((await team.client(cadre)).temporal, cadre);
});
