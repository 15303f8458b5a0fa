import { taskAccount } from '../../../src/core/budget/budget';
import { budgetId } from '../../../src/core/naming/names';
import { agent, step } from '../../support/agents';
import { startServerCadre } from '../../support/server-cadre';

afterEach(() => jest.restoreAllMocks());

test.each([
  ['1', false],
  ['', true],
])(
  'with CADRE_FLAT_CALLS=%j, an account has markers that earlier versions cannot replay: %s',
  async (value, has) => {
    jest.replaceProperty(process, 'env', { ...process.env, CADRE_FLAT_CALLS: value });
    // The worker also has a fixed limit next to the slots of its leader.
    const cadre = await startServerCadre([agent('plain', () => 'done')], {
      concurrency: 5,
      lease: 1500,
    });
    try {
      const plan = { steps: [step('a', 'plain')] };
      const task = await cadre.client.start({ goal: 'count', plan, budget: { steps: 1 } });
      await task.result();
      const id = budgetId('cadre', taskAccount((await task.describe()).state.root));
      const { events } = await cadre.client.temporal.workflow.getHandle(id).fetchHistory();
      expect(events?.some((event) => event.markerRecordedEventAttributes)).toBe(has);
    } finally {
      await cadre.close();
    }
  },
);
