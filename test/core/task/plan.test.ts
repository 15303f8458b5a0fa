import * as fc from 'fast-check';
import { isStepAction, nextActions } from '../../../src/core/engine/next-actions';
import { jsonBytes } from '../../../src/core/values/json';
import {
  PLAN_MAXIMUM_BYTES,
  type Plan,
  type AgentStep,
  finalSteps,
  inlineMaximumBytes,
  addedStepProblem,
  planProblems,
  stepNeeds,
  validatePlan,
} from '../../../src/core/task/plan';
import { evolve } from '../../../src/core/event-log/fold';
import { type TaskState, INITIAL_TASK_STATE } from '../../../src/core/event-log/state';
import { step } from '../../support/agents';

const AGENTS = new Set(['echo']);
const codes = (plan: unknown) => planProblems(plan, AGENTS).map(({ code }) => code);
const steps = (count: number, of: (index: number) => Partial<AgentStep> = () => ({})) => ({
  steps: Array.from({ length: count }, (_, index) => ({ ...step(`s${index}`, 'echo'), ...of(index) })),
});

test('an acyclic graph of known agents is a valid plan', () => {
  const plan = {
    steps: [
      step('a', 'echo'),
      step('b', 'echo', { needs: ['a'] }),
      step('c', 'echo', { input: { $output: 'b' } }),
    ],
  };
  expect(validatePlan(plan, AGENTS)).toBe(plan);
});

test.each([
  ['NotAPlan', undefined],
  ['NotAPlan', 'steps'],
  ['NotAPlan', { steps: {} }],
  ['NoSteps', { steps: [] }],
  ['TooManySteps', steps(1001)],
  ['TooLarge', { steps: [step('a', 'echo', { input: 'x'.repeat(PLAN_MAXIMUM_BYTES) })] }],
  ['StepInvalid', { steps: [null] }],
  ['StepInvalid', { steps: [{ ...step('a', 'echo'), id: '__proto__' }] }],
  ['StepInvalid', { steps: [{ ...step('a', 'echo'), agent: 7 }] }],
  ['StepInvalid', { steps: [{ ...step('a', 'echo'), instruction: 'x'.repeat(2001) }] }],
  ['StepInvalid', { steps: [{ ...step('a', 'echo'), needs: 'b' }] }],
  ['StepInvalid', { steps: [{ ...step('a', 'echo'), need: ['b'] }] }],
  ['DuplicateStep', { steps: [step('a', 'echo'), step('a', 'echo')] }],
  ['UnknownAgent', { steps: [step('a', 'nobody')] }],
  ['UnknownNeed', { steps: [step('a', 'echo', { input: [{ deep: { $output: 'b' } }] })] }],
  ['CyclicNeeds', { steps: [step('a', 'echo', { needs: ['a'] })] }],
  ['CyclicNeeds', steps(1000, (index) => ({ needs: [`s${(index + 1) % 1000}`] }))],
  [
    'TooManyNeeds',
    steps(200, (index) => ({ needs: Array.from({ length: index }, (_, need) => `s${need}`) })),
  ],
])('%s is reported', (code, plan) => {
  expect(codes(plan)).toContain(code);
});

test('a step named like a member of Object is an ordinary step', () => {
  expect(codes({ steps: [step('constructor', 'echo'), step('b', 'echo', { needs: ['toString'] })] })).toEqual(
    ['UnknownNeed'],
  );
});

test('an unknown agent alone gives AgentUnknown, any other problem PlanInvalid, and the message names the step', () => {
  expect(() => validatePlan({ steps: [step('a', 'nobody')] }, AGENTS)).toThrow(
    expect.objectContaining({ type: 'AgentUnknown', message: expect.stringContaining('Step "a"') }),
  );
  expect(() => validatePlan({ steps: [step('a', 'nobody'), step('a', 'echo')] }, AGENTS)).toThrow(
    expect.objectContaining({ type: 'PlanInvalid', message: expect.stringContaining('id "a"') }),
  );
});

test('a cycle is shown as a cycle', () => {
  const plan = {
    steps: [
      step('a', 'echo', { needs: ['c'] }),
      step('b', 'echo', { needs: ['a'] }),
      step('c', 'echo', { needs: ['b'] }),
    ],
  };
  expect(planProblems(plan, AGENTS)[0]?.message).toContain('a → c → b → a');
});

test('references to outputs and their fields count as needs', () => {
  const of = step('c', 'echo', {
    needs: ['a'],
    input: { list: [{ $output: 'b' }, { $output: 'd', path: 'customer.email' }] },
  });
  expect(stepNeeds(of)).toEqual(['a', 'b', 'd']);
});

test.each([
  { $output: 'a', field: 'email' },
  { $output: 'a', path: ['email'] },
  { $output: 'a', path: '' },
  { $output: 'a', path: 'orders..id' },
  { $output: 7 },
])(
  'a plan with the reference %j is rejected, and the message has the step and the allowed forms',
  (wrong) => {
    const input = { deep: [{ to: wrong }] };
    const plan = (more: Partial<AgentStep>) => ({
      steps: [step('a', 'echo'), { ...step('b', 'echo'), ...more }],
    });
    const [problem] = planProblems(plan({ input }), AGENTS);
    expect(problem).toMatchObject({
      code: 'UnknownNeed',
      step: 'b',
      path: ['steps', 1, 'input', 'deep', 0, 'to'],
    });
    expect(problem?.message).toMatch(
      /^Step "b" .*\{ "\$output": "<step id>", "path": "<field>.<field>" \}, got /,
    );
    expect(codes(plan({ compensate: { agent: 'echo', input } }))).toEqual(['UnknownNeed']);
    // In workflow code, such an object may be plain data.
    expect(addedStepProblem({ ...step('b', 'echo'), input })).toBeUndefined();
  },
);

test.each(['find.email', 'find#/email', 'find/email', 'find[email]'])(
  'for the output "%s", the message shows how to refer to a field',
  (output) => {
    const plan = { steps: [step('find', 'echo'), step('mail', 'echo', { input: { $output: output } })] };
    expect(planProblems(plan, AGENTS)[0]?.message).toContain('{"$output":"find","path":"email"}');
  },
);

/** Any acyclic plan: each step needs some earlier ones, and the list is shuffled. */
const anyPlan: fc.Arbitrary<Plan> = fc
  .array(fc.array(fc.nat(), { maxLength: 4 }), { minLength: 1, maxLength: 30 })
  .chain((needs) => {
    const list = needs.map((picks, index) =>
      step(`s${index}`, 'echo', {
        needs: index === 0 ? [] : [...new Set(picks.map((pick) => `s${pick % index}`))],
      }),
    );
    return fc.shuffledSubarray(list, { minLength: list.length }).map((shuffled) => ({ steps: shuffled }));
  });

test('every acyclic plan is valid, and its frontier returns each step once, after the steps that it needs', async () => {
  await fc.assert(
    fc.property(anyPlan, (plan) => {
      expect(planProblems(plan, AGENTS)).toEqual([]);
      const state = evolve(INITIAL_TASK_STATE, {
        type: 'planned',
        plan,
        policies: {},
        by: 'caller',
        term: 0,
      });
      const order = runSteps(state);
      expect([...order].sort()).toEqual(plan.steps.map(({ id }) => id).sort());
      for (const of of plan.steps) {
        for (const need of stepNeeds(of)) expect(order.indexOf(need)).toBeLessThan(order.indexOf(of.id));
      }
    }),
  );
});

function runSteps(state: TaskState): string[] {
  const next = nextActions(state, { running: new Set(), reassigns: false }).find(isStepAction)?.step.id;
  if (next === undefined) return [];
  return [next, ...runSteps(evolve(state, { type: 'stepCompleted', step: next, output: { value: 1 } }))];
}

test('a later run continues with the remaining steps', () => {
  const plan = {
    steps: [step('a', 'echo'), step('b', 'echo', { needs: ['a'] }), step('c', 'echo', { needs: ['b'] })],
  };
  let state = evolve(INITIAL_TASK_STATE, { type: 'planned', plan, policies: {}, by: 'caller', term: 0 });
  state = evolve(state, { type: 'stepScheduled', step: 'a', agent: 'echo', term: 0 });
  state = evolve(state, { type: 'stepCompleted', step: 'a', output: { value: 1 } });
  expect(runSteps(state)).toEqual(['b', 'c']);
});

test('the final steps are those that no step needs', () => {
  const plan = {
    steps: [
      step('a', 'echo'),
      step('b', 'echo', { needs: ['a'] }),
      step('c', 'echo', { input: { $output: 'a' } }),
    ],
  };
  expect(finalSteps(plan).map(({ id }) => id)).toEqual(['b', 'c']);
});

test('the largest plan with outputs at the inline limit stays under the 1 MiB of a Resume', () => {
  const plan = steps(1000, (index) => ({
    instruction: 'i'.repeat(150),
    needs: index === 0 ? [] : [`s${index - 1}`],
  }));
  expect(planProblems(plan, AGENTS)).toEqual([]);
  const limit = inlineMaximumBytes(plan);
  const value = 'x'.repeat(limit - 2);
  let state = evolve(INITIAL_TASK_STATE, { type: 'planned', plan, policies: {}, by: 'caller', term: 0 });
  for (const { id } of plan.steps) {
    state = evolve(state, { type: 'stepScheduled', step: id, agent: 'echo', term: 0 });
    state = evolve(state, {
      type: 'decisionsRecorded',
      step: id,
      decisions: { artifact: `sha256:${'0'.repeat(64)}`, bytes: 99_999 },
    });
    state = evolve(state, { type: 'stepCompleted', step: id, output: { value } });
  }
  expect(jsonBytes(state)).toBeLessThan(1024 * 1024);
});
