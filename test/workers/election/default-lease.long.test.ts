// Leaders with the default lease are killed and frozen, in teams with and without a key.
import { expectOneHolderATerm, expectReadableWithoutKey } from '../../support/election-log';
import { TeamProcesses } from '../../support/team-processes';
import type { TeamSettings } from '../../support/team-source';
import { key } from '../extensions/stage';

describe.each<[string, TeamSettings]>([
  ['without a key', {}],
  ['with a key', { encryptionKeys: key('one', 1) }],
])('in a team %s', (_title, settings) => {
  let team: TeamProcesses;

  beforeAll(async () => {
    team = await TeamProcesses.start(settings);
  });
  afterEach(() => team.stopWorkers());
  afterAll(() => team.close());

  test.each(['SIGKILL', 'SIGSTOP'] as const)(
    'a leader that gets %s is replaced, and the terms of steps never fall',
    async (signal) => {
      const cadre = signal.toLowerCase();
      await Promise.all([team.worker(cadre), team.worker(cadre)]);
      const first = await team.leader(cadre);
      expect(await team.readStepTerm(cadre, `${cadre}-before`)).toBe(first.term);
      team.hold('planner', cadre);
      const task = await team.task(cadre, cadre);
      await team.waits('planner', cadre);

      first.worker.kill(signal);
      const during = team.readStepTerm(cadre, `${cadre}-during`);
      const again = await team.waits('planner', cadre, 2);
      expect(again.pid).not.toBe(first.worker.pid);
      expect(again.term).toBeGreaterThan(first.term);
      if (signal === 'SIGSTOP') first.worker.kill('SIGCONT');
      team.release('planner', cadre);
      await task.result();

      expect(team.acts('echo', cadre).at(-1)?.term).toBe(again.term);
      expect(await during).toBeGreaterThanOrEqual(first.term);
      expect(await team.readStepTerm(cadre, `${cadre}-after`)).toBe(again.term);
      const terms = await team.terms(cadre);
      expect(terms.find(({ term }) => term === first.term)?.how).toBe('lostHeartbeat');
      expectOneHolderATerm(terms);
      await expectReadableWithoutKey((await team.client(cadre)).temporal, cadre);
    },
  );
});
