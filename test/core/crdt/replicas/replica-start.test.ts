// Unit tests of the initial state of an agent's workflow.
import { agentBeginning } from '../../../../src/core/crdt/replicas/replica-start';
import { evolveAgent, snapshotOf } from '../../../../src/core/crdt/replicas/replica-state';
import { Outbox } from '../../../../src/core/crdt/replicas/outbox';

const seeds = ['writer', 'research.1', 'planner', 'research', 7, 'No agent', 'analysis'];

test('a new replica is empty, and its id contains its member and first run', () => {
  const beginning = agentBeginning({ member: 'research.2', seeds: [] }, 'cadre', '0123-456789ab');
  expect(beginning).toMatchObject({
    kind: 'new',
    seeds: [],
    state: { cadre: 'cadre', member: 'research.2' },
  });
  expect(beginning.state.replica.id).toBe('research.2:456789ab');
  expect(beginning.state.replica.context.size).toBe(0);
});

test('a new replica asks others in the order of their names, and not itself', () => {
  const beginning = agentBeginning({ member: 'research', seeds }, 'cadre', 'run');
  expect(beginning).toMatchObject({ seeds: ['analysis', 'planner', 'research.1', 'writer'] });
});

test('the start names the team, which is otherwise that of the task queue', () => {
  expect(agentBeginning({ member: 'a' }, 'queue', 'run').state.cadre).toBe('queue');
  expect(agentBeginning({ member: 'a', cadre: 'cadre' }, 'queue', 'run').state.cadre).toBe('cadre');
});

test.each([
  ['no member', {}, '`member`'],
  ['an invalid member', { member: 'A' }, '`member`'],
  ['no object', 7, '`member`'],
  ['no list of seeds', { member: 'a', seeds: 'b' }, '`seeds`'],
  ['no cadre', { member: 'a', cadre: 7 }, '`cadre`'],
  ['no state', { snapshot: {} }, '`snapshot`'],
])('a start with %s is rejected', (_what, start, field) => {
  expect(() => agentBeginning(start, 'cadre', 'run')).toThrow(`Expected ${field} to be`);
});

test('the next run continues with the same state and id', () => {
  const { state } = agentBeginning({ member: 'a' }, 'cadre', 'first-run');
  const joined = evolveAgent(state, { type: 'joined', at: 1 }).state;
  const handover = { snapshot: { agent: snapshotOf(joined), outbox: new Outbox().toJSON() } };
  const beginning = agentBeginning(JSON.parse(JSON.stringify(handover)), 'cadre', 'first-run');
  expect(beginning.kind).toBe('resumed');
  expect(snapshotOf(beginning.state)).toEqual(snapshotOf(joined));
});
