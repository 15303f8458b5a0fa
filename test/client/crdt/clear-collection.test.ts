// Empties a collection on replicas in memory, which do not gossip.
import { clearCollection } from '../../../src/client/crdt/clear-collection';
import { agentReport, knowledgePart } from '../../../src/core/crdt/replicas/replica-report';
import {
  type AgentState,
  evolveAgent,
  gossipEvent,
  newAgent,
} from '../../../src/core/crdt/replicas/replica-state';

const LOG = { type: 'appendLog', name: 'tickets' } as const;

/** Returns two replicas with one entry each, and one without knowledge. */
function stage() {
  const states = new Map(['ann', 'bob', 'idle'].map((name) => [name, newAgent('team', name, `${name}:1`)]));
  const stateOf = (member: string) => states.get(member) as AgentState;
  for (const member of ['ann', 'bob']) stateOf(member).replica.apply({ ...LOG, append: member }, 0);
  const signalled: string[] = [];
  const replicas: Parameters<typeof clearCollection>[0] = {
    members: async () => [...states.keys()],
    part: async (member) => ({ ...knowledgePart(stateOf(member)), busy: false, at: 0 }),
    report: async (member) => agentReport(stateOf(member), { searching: false, historyLength: 0 }),
    async tell(member, from, seen, delta) {
      signalled.push(member);
      const message = { version: 1, cadre: 'team', from, seen, delta, asks: false };
      states.set(member, evolveAgent(stateOf(member), gossipEvent(message, 0)).state);
    },
  };
  const countEntries = () => [...states.values()].map(({ replica }) => replica.entries(LOG).size);
  return { replicas, signalled, countEntries };
}

test('a dry run counts the entries of all replicas, and removes nothing', async () => {
  const { replicas, countEntries } = stage();
  expect(await clearCollection(replicas, 'tickets', { dryRun: true })).toMatchObject({ ...LOG, entries: 2 });
  expect(countEntries()).toEqual([1, 1, 0]);
});

test('the removal goes only to the replicas with knowledge, and a second call finds nothing', async () => {
  const { replicas, signalled, countEntries } = stage();
  await clearCollection(replicas, 'tickets', {});
  expect(await clearCollection(replicas, 'tickets', {})).toBeUndefined();
  expect(countEntries()).toEqual([0, 0, 0]);
  expect(signalled).toEqual(['ann', 'bob']);
});

test.each([{ dryrun: true }, { dryRun: 'yes' }, { type: 'list' }, null])(
  'the options %j are rejected',
  async (options) => {
    const clearing = clearCollection(stage().replicas, 'tickets', options as never);
    await expect(clearing).rejects.toMatchObject({ type: 'InputInvalid' });
  },
);
