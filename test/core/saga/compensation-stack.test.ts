// Checks the rules of compensations with random tasks.
import * as fc from 'fast-check';
import type { ResolvedPolicy } from '../../../src/core/attempt/policy';
import {
  type Compensation,
  UndoOrder,
  pushEntry,
  withCompensation,
} from '../../../src/core/saga/compensation-stack';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { evolve, foldTask, restoreStep } from '../../../src/core/event-log/fold';
import type { TaskState } from '../../../src/core/event-log/state';
import { step } from '../../support/agents';
import { nextToUndo } from '../../support/next-to-undo';

const retry = { maximumAttempts: 1, initialInterval: 1, backoffCoefficient: 1, maximumInterval: 1 };
const policy: ResolvedPolicy = { startToClose: 1, heartbeatTimeout: 1, retry, local: false };
const undoable: ResolvedPolicy = {
  ...policy,
  compensation: { startToClose: 1, heartbeatTimeout: 1, retry },
};
const failure = { type: 'Error', message: 'no' };
const FATES = ['completed', 'failed', 'neverBegan', 'cancelled', 'handedBack', 'waiting'] as const;
type Fate = (typeof FATES)[number];

const planned = (agents: readonly string[]): TaskState =>
  foldTask([
    { type: 'taskStarted', root: 'task/run', goal: 'a goal' },
    {
      type: 'planned',
      plan: { steps: agents.map((agent, index) => step(`s${index}`, agent)) },
      policies: { undoable, final: policy },
      by: 'caller',
      term: 0,
    },
  ]);

/** Returns the events of a step, by its outcome. */
function eventsOf(id: string, agent: string, fate: Fate): TaskEvent[] {
  if (fate === 'waiting') return [];
  const scheduled: TaskEvent = { type: 'stepScheduled', step: id, agent, term: 0 };
  const end = {
    completed: [{ type: 'stepCompleted', step: id, output: { value: 1 } }],
    failed: [{ type: 'stepFailed', step: id, failure }],
    neverBegan: [{ type: 'stepFailed', step: id, failure: { type: 'AgentUnknown', message: 'no' } }],
    cancelled: [{ type: 'stepCancelled', step: id }],
    handedBack: [
      { type: 'stepHandedBack', step: id },
      { type: 'stepScheduled', step: id, agent, term: 0 },
      { type: 'stepCompleted', step: id, output: { value: 1 } },
    ],
  } as const satisfies Record<Exclude<Fate, 'waiting'>, readonly TaskEvent[]>;
  return [scheduled, ...end[fate]];
}

const anySteps = fc.array(
  fc.record({ agent: fc.constantFrom('undoable', 'undoable', 'final'), fate: fc.constantFrom(...FATES) }),
  { minLength: 1, maxLength: 12 },
);

test('steps that may have happened are undone once, in reverse order of their starts', async () => {
  await fc.assert(
    fc.property(
      anySteps,
      fc.iterator(fc.constantFrom('undone', 'undone', 'retry', 'skip'), { minLength: Infinity }),
      (steps, ends) => {
        let state = planned(steps.map(({ agent }) => agent));
        for (const [index, { agent, fate }] of steps.entries()) {
          for (const event of eventsOf(`s${index}`, agent, fate)) state = evolve(state, event);
        }
        const expected = steps
          .map(({ agent, fate }, index) => ({ agent, fate, id: `s${index}` }))
          .filter(({ agent, fate }) => agent === 'undoable' && fate !== 'waiting' && fate !== 'neverBegan')
          .map(({ id }) => id);
        const order: string[] = [];
        const undoing = new UndoOrder(state.stack ?? []);
        for (;;) {
          const [entry] = undoing.next(state.compensations ?? []);
          if (entry === undefined) break;
          const end = ends.next().value as 'undone' | 'retry' | 'skip';
          state = evolve(state, { type: 'compensationScheduled', ...entry, outcome: 'unknown' });
          expect(state.phase.kind).toBe('compensating');
          if (end === 'undone') {
            state = evolve(state, { type: 'compensated', ...entry });
          } else {
            state = evolve(state, { type: 'compensationFailed', ...entry, failure });
            expect(state.phase).toMatchObject({ kind: 'needsAttention', step: entry.step });
            state = evolve(state, { type: 'compensationResolved', step: entry.step, how: end, note: '' });
          }
          if (end !== 'retry') order.push(entry.step);
          expect(JSON.parse(JSON.stringify(state))).toEqual(state);
        }
        expect(order).toEqual([...expected].sort((a, b) => Number(b.slice(1)) - Number(a.slice(1))));
        const kinds = (state.compensations ?? []).map(({ kind }) => kind);
        expect(kinds.every((kind) => kind === 'undone' || kind === 'skipped')).toBe(true);
        const ended = evolve(state, { type: 'taskFailed', failure });
        expect(ended.phase.kind).toBe(expected.length === 0 ? 'failed' : 'compensated');
      },
    ),
  );
});

test('the order of compensations equals the reference implementation, for any outcomes', async () => {
  const options = fc.record({
    groups: fc.constantFrom('together' as const, 'oneByOne' as const),
    onFailure: fc.constantFrom('hold' as const, 'goOn' as const),
  });
  const kinds = fc.constantFrom<Compensation['kind']>('running', 'undone', 'failed', 'retry', 'skipped');
  await fc.assert(
    fc.property(
      fc.array(fc.boolean(), { maxLength: 12 }),
      fc.array(fc.tuple(fc.nat(), kinds), { maxLength: 60 }),
      options,
      (besides, ends, unwinding) => {
        const stack = besides.reduce(
          (entries, beside, index) =>
            pushEntry(entries, { step: `s${index >> 1}`, agent: `a${index % 2}` }, () => beside),
          [] as Parameters<typeof nextToUndo>[0],
        );
        const order = new UndoOrder(stack);
        let compensations: readonly Compensation[] = [];
        for (const [which, kind] of ends) {
          const next = order.next(compensations, unwinding);
          expect(next).toEqual(nextToUndo(stack, compensations, unwinding));
          const failed = compensations.filter((one) => one.kind === 'failed');
          const open = [...next, ...failed];
          const entry = open[which % open.length];
          if (entry === undefined) break;
          const { step: id, agent } = entry;
          const end = { step: id, agent, outcome: 'unknown', kind, failure, note: '' } as Compensation;
          compensations = withCompensation(compensations, end);
        }
      },
    ),
  );
});

test('if two agents tried a step, both are undone, the later one first', () => {
  const state = foldTask(
    [
      { type: 'stepScheduled', step: 's0', agent: 'undoable', term: 0 },
      { type: 'stepFailed', step: 's0', failure },
      {
        type: 'assigned',
        step: 's0',
        agent: 'another',
        policy: undoable,
        by: 'leader',
        reason: 'it can',
        term: 1,
      },
      { type: 'stepScheduled', step: 's0', agent: 'another', term: 1 },
    ],
    planned(['undoable']),
  );
  expect(state.stack).toEqual([
    { step: 's0', agent: 'undoable', group: 1 },
    { step: 's0', agent: 'another', group: 2 },
  ]);
  expect(new UndoOrder(state.stack ?? []).next([])).toEqual([{ step: 's0', agent: 'another' }]);
});

test('a step that was never sent to Temporal does not change the stack', () => {
  const before = foldTask(
    [{ type: 'stepScheduled', step: 's0', agent: 'undoable', term: 0 }],
    planned(['undoable', 'undoable']),
  );
  const after = evolve(before, { type: 'stepScheduled', step: 's1', agent: 'undoable', term: 0 });
  expect(restoreStep(after, 's1', before)).toEqual(before);
});

test('a cancel does not stop running compensations', () => {
  const entry = { step: 's0', agent: 'undoable' };
  const state = foldTask(
    [
      { type: 'stepScheduled', ...entry, term: 0 },
      { type: 'compensationScheduled', ...entry, outcome: 'unknown' },
      { type: 'cancelRequested' },
    ],
    planned(['undoable']),
  );
  expect(state.phase.kind).toBe('compensating');
});
