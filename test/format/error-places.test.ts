import { INITIAL_TASK_STATE, type TaskState } from '../../src/core/event-log/state';
import { listCorrections } from '../../src/format/corrections';
import { formatRowError, placeErrors, splitError } from '../../src/format/error-places';

const SOLD_OUT = 'Venice has no cars';
const CAR = 'Step "lead.car" (car) failed';
const QUOTED = `${CAR}: ${SOLD_OUT}`;
const NO_PARTS = { cards: [], panel: undefined, rows: [] };

function makeState(type = 'StepFailed'): TaskState {
  const steps = [
    { id: 'lead', agent: 'lead', instruction: '', needs: [] },
    { id: 'lead.car', agent: 'car', instruction: '', needs: [], call: { by: 'lead' } },
  ];
  return {
    ...INITIAL_TASK_STATE,
    plan: { steps } as unknown as NonNullable<TaskState['plan']>,
    calls: { callers: {} } as NonNullable<TaskState['calls']>,
    phase: { kind: 'failed', failure: { type, message: `Step "lead" (lead) failed: ${QUOTED}` } },
    steps: {
      lead: { kind: 'failed', failure: { type: 'StepFailed', message: QUOTED } },
      'lead.car': { kind: 'failed', failure: { type: 'SoldOut', message: SOLD_OUT } },
    },
  };
}

test.each([QUOTED, `${CAR}: Venice has…`])('a caller only points to the cause of: %s', (message) => {
  expect(splitError(makeState(), message, 'lead')).toEqual({ cause: 'lead.car' });
});

test('a caller keeps the words around the quoted error', () => {
  expect(splitError(makeState(), `No trip: ${QUOTED}. Sorry`, 'lead').own).toBe(`No trip: ${CAR}. Sorry`);
});

test.each([
  SOLD_OUT,
  `${CAR}: the error of an earlier try`,
  `Step "other" (car) failed: ${SOLD_OUT}`,
  `Step "lead" (lead) failed: ${QUOTED}`,
])('a message stays whole if it quotes no current error of a call: %s', (message) => {
  expect(splitError(makeState(), message, 'lead')).toEqual({ own: message });
});

test.each([
  ['task', {}],
  ['task', { panel: 'lead', rows: ['lead'] }],
  ['row', { rows: ['lead.car'] }],
  ['panel', { panel: 'lead.car', rows: ['lead.car'] }],
  ['card', { panel: 'lead.car', cards: ['lead.car'] }],
])('the cause of a failed task has the place "%s" if the page has %j', (place, parts) => {
  const state = makeState();
  const places = placeErrors(state, { ...NO_PARTS, ...parts });
  expect(places.get('lead.car')).toBe(place);
  expect(formatRowError(state, places, 'lead.car', SOLD_OUT)).toBeUndefined();
  expect(formatRowError(state, places, 'lead.car', 'An earlier error')).toBe('An earlier error');
});

test('a reached budget stays an error of the task, which has the advice', () => {
  const places = placeErrors(makeState('BudgetReached'), { ...NO_PARTS, rows: ['lead.car'] });
  expect(places.get('lead.car')).toBe('task');
});

test('equal corrections are counted, and other decisions are left out', () => {
  const sentBack = { type: 'answerSentBack', rationale: 'Too early' };
  const others = [
    { type: 'toolRefused', rationale: 'Too many' },
    { type: 'chosen', rationale: 'Cheap' },
  ];
  expect(listCorrections([sentBack, ...others, sentBack])).toEqual(['Too early (2 times)', 'Too many']);
});
