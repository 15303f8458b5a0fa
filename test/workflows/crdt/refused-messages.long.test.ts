// Sends messages faster than one agent can handle them, to a real server that allows few signals per run.
import { AgentReplicas } from '../../support/agent-replicas';
import { until } from '../../support/cli';
import { rounds } from '../../support/size';
import { flood, knownTo, messages, sendInOrder } from './flood';

/** Number of signals per run that the server accepts. Its default is 10,000. */
const SIGNALS_MAXIMUM = rounds(150, 500);
const COUNT = rounds(250, 800);
/** If more signals arrive during a workflow task, the server fails it. Its default is 100. */
const BUFFERED_MAXIMUM = 20;
/** Maximum time in ms until all messages are handled. */
const PATIENCE = 60_000;

let cadre: AgentReplicas;
beforeAll(async () => {
  cadre = await AgentReplicas.start({
    agents: [{ name: 'ada' }, { name: 'ben' }, { name: 'cyd' }],
    settings: [
      { key: 'history.maximumSignalsPerExecution', value: SIGNALS_MAXIMUM },
      { key: 'history.maximumBufferedEventsBatch', value: BUFFERED_MAXIMUM },
      { key: 'limit.historyCount.suggestContinueAsNew', value: 100 },
    ],
  });
});
afterAll(() => cadre.close());

test('messages above the limit are rejected, and accepted when a worker is back', async () => {
  const all = messages(COUNT);
  const refused = await flood(cadre, all);
  expect(refused.size).toBe(COUNT - SIGNALS_MAXIMUM);
  for (const reason of refused.values()) expect(reason).toMatch(/limit/);

  await cadre.worker(['workflows', 'agents']);
  let waiting = [...refused.keys()];
  await until(async () => {
    waiting = [...(await flood(cadre, waiting)).keys()];
    return waiting.length === 0;
  });
  await until(async () => (await cadre.report('ada')).remembered >= COUNT, PATIENCE);
  await cadre.replicas.ensure('ben');
  await cadre.converged(2);
  for (const name of ['ada', 'ben']) {
    expect(await knownTo(cadre, name)).toEqual({ sources: COUNT, tasks: COUNT });
    expect(await cadre.failedWorkflowTasks(name)).toEqual([]);
  }
});

test('a flood from one client arrives complete and in order, and fails no workflow task', async () => {
  // Fewer messages than a run accepts.
  const [senders, count] = [60, 2];
  await sendInOrder(cadre, 'cyd', { senders, count });
  await until(async () => (await cadre.report('cyd')).remembered === senders * count, PATIENCE);
  const { crdts } = await cadre.client.knowledge.read('cyd');
  const sent = crdts.find(({ name }) => name === 'sent')?.value as [sender: number, index: number][];
  for (let sender = 0; sender < senders; sender += 1) {
    const indexes = sent.filter(([one]) => one === sender).map(([, index]) => index);
    expect(indexes).toEqual(Array.from({ length: count }, (_none, index) => index));
  }
  expect(await cadre.overflows('cyd')).toBe(0);
});
