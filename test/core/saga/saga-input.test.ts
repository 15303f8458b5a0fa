import * as fc from 'fast-check';
import type { FailureType } from '../../../src/core/errors/failures';
import { type PlanProblem, kindProblem, planProblems, stepNeeds } from '../../../src/core/task/plan';
import type { ResolvedPolicy } from '../../../src/core/attempt/policy';
import { sagaOptionProblems } from '../../../src/core/saga/compensation-stack';
import { parseSagaInput, sagaPlan, sagaProblems } from '../../../src/core/saga/saga-input';
import { startEvents } from '../../../src/core/event-log/start-events';
import { parseTaskInput } from '../../../src/core/task/input';
import { cases } from '../../support/size';

const a = { id: 'a', agent: 'worker' };
const b = { id: 'b', agent: 'worker' };
const c = { id: 'c', agent: 'worker' };
const saga = (...steps: unknown[]) => ({ name: 'a saga', steps });
const YEAR = 365 * 24 * 60 * 60 * 1000;

const refusal = (candidate: unknown): { type?: FailureType; message?: string; details?: unknown } => {
  try {
    parseSagaInput(candidate);
    return {};
  } catch (error) {
    return error as { type: FailureType; message: string; details: unknown };
  }
};

describe('the needs of a step', () => {
  const needsOf = (...steps: unknown[]): string[][] =>
    sagaPlan(parseSagaInput(saga(...steps))).steps.map((step) => stepNeeds(step));

  test('default to the step before it', () => {
    expect(needsOf(a, b, c)).toEqual([[], ['a'], ['b']]);
  });

  test('are only those that it lists, and an empty list lets it start at once', () => {
    expect(needsOf(a, { ...b, needs: [] }, { ...c, needs: ['a'] })).toEqual([[], [], ['a']]);
  });

  test('also include steps whose outputs it refers to', () => {
    expect(needsOf(a, b, { ...c, input: { $output: 'a' } })).toEqual([[], ['a'], ['b', 'a']]);
    expect(needsOf(a, b, { ...c, input: [{ $output: 'b' }] })).toEqual([[], ['a'], ['b']]);
  });

  test('are the only addition to a step, and the instruction is optional', () => {
    expect(sagaPlan(parseSagaInput(saga(a, { ...b, instruction: 'do it' }))).steps).toEqual([
      { ...a, instruction: '' },
      { ...b, instruction: 'do it', needs: ['a'] },
    ]);
  });
});

describe('an invalid saga', () => {
  test.each<[string, unknown, FailureType]>([
    ['nothing', undefined, 'InputInvalid'],
    ['a list', [], 'InputInvalid'],
    ['no name', { steps: [a] }, 'InputInvalid'],
    ['a blank name', { name: '  ', steps: [a] }, 'InputInvalid'],
    ['a name of 2,001 characters', { name: 'x'.repeat(2001), steps: [a] }, 'InputInvalid'],
    ['a field that there is not', { ...saga(a), step: [] }, 'InputInvalid'],
    ["a task's goal", { ...saga(a), goal: 'x' }, 'InputInvalid'],
    ['a time limit of less than a second', { ...saga(a), timeLimit: 999 }, 'InputInvalid'],
    ['an empty lock', { ...saga(a), lock: '' }, 'InputInvalid'],
    ['no steps', { name: 'a saga' }, 'PlanInvalid'],
    ['an empty list of steps', saga(), 'PlanInvalid'],
    ['an invalid step', saga(null), 'PlanInvalid'],
    ['a misspelt field of a step', saga({ ...a, need: [] }), 'PlanInvalid'],
    ['a need that there is not', saga({ ...a, needs: ['b'] }), 'PlanInvalid'],
    ['a vote', saga({ id: 'a', vote: { agents: ['worker'], quorum: 'all' } }), 'InputInvalid'],
    ['more than 1 MiB', { ...saga(a), lock: 'x'.repeat(1024 * 1024) }, 'InputTooLarge'],
  ])('%s', (_what, candidate, type) => {
    expect(refusal(candidate).type).toBe(type);
  });

  test('gets all its problems, with the first five in the message', () => {
    const { message, details } = refusal(saga(...['1', '2', '3', '4', '5', '6', '7'].map((id) => ({ id }))));
    expect(details).toHaveLength(7);
    expect(message).toMatch(/and 2 more$/);
  });

  test('is rejected by its workflow with the same message, and has no plan', () => {
    const events = startEvents(saga({ ...a, needs: ['b'] }), 'saga/run', 0);
    expect(events.map(({ type }) => type)).toEqual(['taskStarted']);
    expect(startEvents(saga(a), 'saga/run', 0).map(({ type }) => type)).toEqual(['taskStarted', 'planned']);
  });
});

test('the deadline starts with the saga', () => {
  expect(startEvents({ ...saga(a), timeLimit: 5000 }, 'saga/run', 1000)).toMatchObject([
    { type: 'taskStarted', deadline: 6000, options: { timeLimit: 5000 } },
    { type: 'planned' },
  ]);
});

describe('the compensation of a step', () => {
  const codesOf = (...steps: unknown[]): PlanProblem['code'][] =>
    sagaProblems(saga(...steps)).map(({ code }) => code as PlanProblem['code']);
  const pivot = { ...b, kind: 'pivot' };

  test.each<[string, unknown[]]>([
    ['a step without a compensation', [{ ...a, compensate: false }]],
    ['another agent that undoes it', [{ ...a, compensate: { agent: 'helper' } }]],
    [
      'an undoing that refers to its step',
      [{ ...a, compensate: { agent: 'helper', input: { $output: 'a' } } }],
    ],
    [
      'an undoing that refers to a need',
      [a, { ...b, compensate: { agent: 'helper', input: { $output: 'a' } } }],
    ],
    ['a pivot between', [a, pivot, { ...c, kind: 'retryable' }]],
    ['a pivot after concurrent steps', [a, { ...c, needs: [] }, { ...pivot, needs: ['a', 'c'] }]],
    ['a pivot of which some is needed indirectly', [a, c, pivot]],
    ['steps without a kind after a pivot', [pivot, a, { ...c, needs: ['b'], compensate: false }]],
    ['a retryable step before a pivot', [{ ...a, kind: 'retryable' }, pivot]],
    ['a policy and an approval', [{ ...a, approval: {}, policy: { retry: { maximumAttempts: 0 } } }]],
  ])('can be %s', (_what, steps) => {
    expect(sagaProblems(saga(...steps))).toEqual([]);
  });

  test.each<[string, unknown[], PlanProblem['code'], readonly (string | number)[]]>([
    ['a kind that there is not', [{ ...a, kind: 'final' }], 'StepInvalid', ['steps', 0, 'kind']],
    ['an undoing by a name', [{ ...a, compensate: 'helper' }], 'StepInvalid', ['steps', 0, 'compensate']],
    ['an undoing that is wanted', [{ ...a, compensate: true }], 'StepInvalid', ['steps', 0, 'compensate']],
    [
      'an undoing with more to it',
      [{ ...a, compensate: { agent: 'x', needs: [] } }],
      'StepInvalid',
      ['steps', 0, 'compensate'],
    ],
    [
      'a compensable step without an agent that can undo it',
      [{ ...a, kind: 'compensable', compensate: false }],
      'StepInvalid',
      ['steps', 0, 'compensate'],
    ],
    [
      'a retryable step that is undone',
      [{ ...a, kind: 'retryable', compensate: { agent: 'x' } }],
      'StepInvalid',
      ['steps', 0, 'compensate'],
    ],
    [
      'a pivot that is undone',
      [{ ...a, kind: 'pivot', compensate: { agent: 'x' } }],
      'StepInvalid',
      ['steps', 0, 'compensate'],
    ],
    ['two pivots', [{ ...a, kind: 'pivot' }, pivot], 'PivotMisplaced', ['steps', 1, 'kind']],
    [
      'a step that is concurrent with the pivot',
      [pivot, { ...c, needs: [] }],
      'PivotMisplaced',
      ['steps', 1, 'kind'],
    ],
    [
      'a step that is concurrent with the pivot, and another before it',
      [a, pivot, { ...c, needs: ['a'] }],
      'PivotMisplaced',
      ['steps', 2, 'kind'],
    ],
    [
      'a compensable step after it',
      [pivot, { ...c, kind: 'compensable' }],
      'PivotMisplaced',
      ['steps', 1, 'kind'],
    ],
    [
      'a step after it that is undone',
      [pivot, { ...c, compensate: { agent: 'x' } }],
      'PivotMisplaced',
      ['steps', 1, 'kind'],
    ],
    [
      'an undoing that refers to a later step',
      [{ ...a, compensate: { agent: 'x', input: { $output: 'b' } } }, b],
      'UnknownNeed',
      ['steps', 0, 'compensate'],
    ],
    [
      'a compensation that refers to a concurrent step',
      [a, { ...b, needs: [], compensate: { agent: 'x', input: [{ $output: 'a' }] } }],
      'UnknownNeed',
      ['steps', 1, 'compensate'],
    ],
    ['an invalid approval', [{ ...a, approval: true }], 'StepInvalid', ['steps', 0, 'approval']],
    [
      'an approval with a wrong time',
      [{ ...a, approval: { validFor: 1 } }],
      'StepInvalid',
      ['steps', 0, 'approval', 'validFor'],
    ],
    ['an invalid policy', [{ ...a, policy: [] }], 'StepInvalid', ['steps', 0, 'policy']],
    [
      'a policy with a field that there is not',
      [{ ...a, policy: { local: true } }],
      'StepInvalid',
      ['steps', 0, 'policy', 'local'],
    ],
    [
      'a policy of half an attempt',
      [{ ...a, policy: { retry: { maximumAttempts: 1.5 } } }],
      'StepInvalid',
      ['steps', 0, 'policy', 'retry', 'maximumAttempts'],
    ],
    ['needs in a circle', [{ ...a, needs: ['b'] }, b], 'CyclicNeeds', ['steps', 0, 'needs']],
  ])('is rejected: %s', (_what, steps, code, path) => {
    expect(sagaProblems(saga(...steps))).toContainEqual(expect.objectContaining({ code, path }));
    expect(codesOf(...steps)).toHaveLength(1);
  });

  test('with an unknown agent is reported at its position', () => {
    const plan = { steps: [{ ...a, instruction: '', compensate: { agent: 'nobody' } }] };
    expect(planProblems(plan, new Set(['worker']))).toMatchObject([
      { code: 'UnknownAgent', step: 'a', path: ['steps', 0, 'compensate'] },
    ]);
  });

  const retry = { maximumAttempts: 1, initialInterval: 1, backoffCoefficient: 1, maximumInterval: 1 };
  const policy: ResolvedPolicy = { startToClose: 1, heartbeatTimeout: 1, retry, local: false };
  const undoable = { ...policy, compensation: { startToClose: 1, heartbeatTimeout: 1, retry } };

  test('must exist if the step is compensable', () => {
    const plan = sagaPlan(parseSagaInput(saga(a, { ...b, kind: 'compensable' })));
    expect(kindProblem(plan, { worker: policy })).toMatchObject({ step: 'b', path: ['steps', 1, 'kind'] });
    expect(kindProblem(plan, { worker: undoable })).toBeUndefined();
    const helped = sagaPlan(parseSagaInput(saga({ ...b, kind: 'compensable', compensate: { agent: 'x' } })));
    expect(kindProblem(helped, { worker: policy })).toBeUndefined();
    expect(kindProblem(undefined, {})).toBeUndefined();
  });
});

describe('the options', () => {
  test.each<[Record<string, unknown>]>([
    [{}],
    [{ timeLimit: 1000, lock: 'order-42', unwinding: {} }],
    [{ timeLimit: YEAR, lock: '订单'.repeat(100) }],
    [{ unwinding: { groups: 'together', onFailure: 'goOn' } }],
    [{ unwinding: { groups: 'oneByOne', onFailure: 'hold' } }],
    [{ name: 'what is not an option is not its business' }],
  ])('%j are valid', (options) => {
    expect(sagaOptionProblems(options)).toEqual([]);
  });

  test.each<[Record<string, unknown>, string[]]>([
    [{ timeLimit: 999 }, ['timeLimit']],
    [{ timeLimit: YEAR + 1 }, ['timeLimit']],
    [{ timeLimit: '1 hour' }, ['timeLimit']],
    [{ timeLimit: NaN }, ['timeLimit']],
    [{ timeLimit: null }, ['timeLimit']],
    [{ lock: '' }, ['lock']],
    [{ lock: 7 }, ['lock']],
    [{ lock: 'x'.repeat(201) }, ['lock']],
    [{ lock: 'a\nb' }, ['lock']],
    [{ unwinding: null }, ['unwinding']],
    [{ unwinding: 'together' }, ['unwinding']],
    [{ unwinding: { groups: 'reverse' } }, ['unwinding.groups']],
    [{ unwinding: { onFailure: true } }, ['unwinding.onFailure']],
    [{ unwinding: { group: 'together' } }, ['unwinding.group']],
    [{ unwinding: { constructor: 'together' } }, ['unwinding.constructor']],
    [{ timeLimit: 0, lock: 0, unwinding: 0 }, ['timeLimit', 'lock', 'unwinding']],
  ])('%j are rejected, with the fields', (options, fields) => {
    expect(sagaOptionProblems(options).map(([path]) => path.join('.'))).toEqual(fields);
    expect(refusal({ ...saga(a), ...options }).type).toBe('InputInvalid');
    expect(() => parseTaskInput({ goal: 'a goal', ...options })).toThrow(
      expect.objectContaining({ type: 'InputInvalid' }),
    );
  });
});

describe('any input', () => {
  const ids = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');
  const reference = fc.record({ $output: ids });
  const anyInput = fc.oneof(reference, fc.array(reference, { maxLength: 2 }), fc.constant({ x: 1 }));
  const anyStep = fc.record(
    {
      agent: fc.constant('worker'),
      needs: fc.uniqueArray(ids, { maxLength: 1 }),
      input: anyInput,
      kind: fc.constantFrom('compensable', 'pivot', 'retryable'),
      compensate: fc.constantFrom<unknown[]>(false, { agent: 'x' }, { agent: 'x', input: { $output: 'a' } }),
      approval: fc.constant({ validFor: 5000 }),
      policy: fc.constant({ startToClose: 5000, retry: { maximumAttempts: 0 } }),
    },
    { requiredKeys: ['agent'] },
  );
  const FIELDS = ['id', 'agent', 'instruction', 'needs', 'input', 'kind', 'compensate', 'approval', 'policy'];
  const junk = fc.constantFrom<unknown[]>(
    undefined,
    null,
    0,
    true,
    'a',
    'a',
    'x',
    '__proto__',
    [],
    [7],
    {},
    { agent: 7 },
    { agent: 'x', y: 1 },
    { retry: 7 },
    { retry: { maximumAttempts: 0.5 } },
    { startToClose: 0 },
    { validFor: 1 },
    { no: 1 },
  );
  const spoilt = fc.record({
    index: fc.nat({ max: 5 }),
    field: fc.constantFrom(...FIELDS, 'vote', 'misspelt'),
    value: junk,
  });
  const anySaga = fc
    .record({
      steps: fc.array(anyStep, { minLength: 1, maxLength: 6 }),
      distinct: fc.constantFrom(6, 6, 6, 6, 6, 6, 3),
      spoils: fc.array(spoilt, { maxLength: 2 }),
      more: fc.oneof(
        { weight: 5, arbitrary: fc.constant({}) },
        {
          weight: 1,
          arbitrary: fc.dictionary(
            fc.constantFrom('name', 'steps', 'timeLimit', 'lock', 'unwinding', 'misspelt'),
            junk,
            { maxKeys: 1 },
          ),
        },
      ),
    })
    .map(({ steps, distinct, spoils, more }) => {
      const spoiltSteps = steps.map((step, index) => {
        const changes = spoils.filter((spoil) => spoil.index === index);
        const id = String.fromCodePoint(97 + (index % distinct));
        return { id, ...step, ...Object.fromEntries(changes.map(({ field, value }) => [field, value])) };
      });
      return { name: 'a saga', steps: spoiltSteps, ...more };
    });

  /** Returns the value at `path`, or undefined. */
  const at = (value: unknown, path: readonly (string | number)[]): unknown =>
    path.reduce<unknown>(
      (of, key) =>
        typeof of === 'object' && of !== null && Object.hasOwn(of, key) ? of[key as never] : undefined,
      value,
    );

  test('gets problems whose paths lead to the invalid or incomplete value', async () => {
    const seen = new Set<string>();
    await fc.assert(
      fc.property(anySaga, (candidate) => {
        for (const { code, path = [], step, message } of sagaProblems(candidate)) {
          seen.add(code);
          expect(message).not.toBe('');
          expect(at(candidate, path.slice(0, -1))).toBeDefined();
          if (step !== undefined) expect(at(candidate, [...path.slice(0, 2), 'id'])).toBe(step);
        }
      }),
      cases(600, 2000),
    );
    expect([...seen]).toEqual(
      expect.arrayContaining([
        'CyclicNeeds',
        'DuplicateStep',
        'InputInvalid',
        'PivotMisplaced',
        'StepInvalid',
        'UnknownNeed',
      ]),
    );
  });

  test('is a saga exactly if it has no problems, and its plan is then valid', async () => {
    let sound = 0;
    await fc.assert(
      fc.property(anySaga, (candidate) => {
        if (sagaProblems(candidate).length > 0) expect(refusal(candidate).type).toBeDefined();
        else {
          sound += 1;
          expect(planProblems(sagaPlan(parseSagaInput(candidate)), undefined)).toEqual([]);
        }
      }),
      cases(600, 2000),
    );
    expect(sound).toBeGreaterThan(20);
  });

  test('has at most one pivot, and all other steps are before or after it', async () => {
    const kinds = fc.constantFrom(undefined, undefined, 'pivot', 'retryable', 'compensable');
    const anySteps = fc.array(
      fc.record({ needs: fc.array(fc.nat({ max: 9 }), { maxLength: 3 }), kind: kinds }),
      {
        minLength: 1,
        maxLength: 7,
      },
    );
    let pivots = 0;
    await fc.assert(
      fc.property(anySteps, (drawn) => {
        const steps = drawn.map(({ needs, kind }, index) => ({
          id: `s${index}`,
          agent: 'worker',
          needs: index === 0 ? [] : [...new Set(needs.map((need) => `s${need % index}`))],
          ...(kind === undefined ? {} : { kind }),
        }));
        const sound = sagaProblems(saga(...steps)).length === 0;
        const pivotsAt = steps.flatMap(({ kind }, index) => (kind === 'pivot' ? [index] : []));
        if (pivotsAt.length === 0) return expect(sound).toBe(true);
        const [pivot = 0] = pivotsAt;
        const needed = closure(steps.map(({ needs }) => needs));
        const ordered = steps.every(({ kind }, index) => {
          if (index === pivot || needed[pivot]?.has(`s${index}`)) return true;
          return needed[index]?.has(`s${pivot}`) === true && kind !== 'compensable';
        });
        if (sound) pivots += 1;
        expect(sound).toBe(pivotsAt.length === 1 && ordered);
      }),
      cases(200, 1000),
    );
    expect(pivots).toBeGreaterThan(20);
  });

  /** Returns all direct and indirect needs of each step. Steps need only earlier ones. */
  function closure(needs: readonly (readonly string[])[]): Set<string>[] {
    const all: Set<string>[] = [];
    for (const own of needs) {
      all.push(new Set(own.flatMap((need) => [need, ...(all[Number(need.slice(1))] ?? [])])));
    }
    return all;
  }
});

/** Returns nested lists with this depth. */
function deep(levels: number): unknown {
  let value: unknown = 1;
  for (let level = 0; level < levels; level += 1) value = [value];
  return value;
}

test('a step that is too deep is rejected, whatever the order of the checks', () => {
  const candidate = saga(a, { ...b, input: deep(100_000) });
  expect(sagaProblems(candidate)).toMatchObject([{ code: 'TooLarge' }]);
  expect(startEvents(candidate, 'saga/run', 0)).toMatchObject([{ type: 'taskStarted' }]);
});

test('a misspelt field with a dot in its name is reported with its path', () => {
  const candidates = [
    saga({ ...a, 'policy.retry': 1 }),
    { ...saga(a), unwinding: { 'groups.x': 1 } },
    { ...saga(a), 'a.b': 1 },
  ];
  const paths = candidates.map((candidate) => sagaProblems(candidate)[0]?.path);
  expect(paths).toEqual([['steps', 0, 'policy.retry'], ['unwinding', 'groups.x'], ['a.b']]);
});

test('a policy field in dot notation is rejected', () => {
  expect(sagaProblems(saga({ ...a, policy: { 'retry.maximumAttempts': 5 } }))).toHaveLength(1);
});
