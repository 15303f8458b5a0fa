import { z } from 'zod';
import { fillInput } from '../../../src/core/task/output-reference';
import { planProblems } from '../../../src/core/task/plan';
import type { InputOfTask, ResultOfTask } from '../../../src/core/team/typed-task';
import { type Task, type WithReferences, defineAgent, defineTask, person, step } from '../../../src/index';

const researcher = defineAgent({
  name: 'researcher',
  description: 'Finds facts about a topic',
  input: z.object({ topic: z.string(), sources: z.number().default(3) }),
  output: z.object({ facts: z.array(z.string()), best: z.object({ url: z.string() }).optional() }),
  act: ({ topic, sources }) => ({ facts: [`${topic} ${sources}`] }),
});
const writer = defineAgent({
  name: 'writer',
  description: 'Writes a text from facts',
  input: z.object({ facts: z.array(z.string()), words: z.number() }),
  output: z.string(),
  act: ({ facts }) => facts.join(),
});
const refunder = defineAgent({
  name: 'refunder',
  description: 'Undoes',
  input: z.unknown(),
  output: z.null(),
  act: () => null,
});

const article = defineTask({
  name: 'article',
  description: 'Writes an article about a topic',
  input: z.object({ topic: z.string(), words: z.number().default(300), drafts: z.number().default(1) }),
  plan({ topic, words, drafts }) {
    const found = step(researcher, { topic });
    const texts = Array.from({ length: drafts }, () => step(writer, { facts: found.output.facts, words }));
    return step(writer, { facts: texts.map(({ output }) => output), words }, { id: 'last' });
  },
});

const planOf = (plan: () => { id: string; output: never } | object) =>
  defineTask({ name: 'any', description: 'any', input: z.unknown(), plan: plan as never }).plan?.(undefined);

test('an absent optional field of an output is left out, and an absent required field fails', () => {
  const input = planOf(() => {
    const { output } = step(researcher, { topic: 'tides' });
    return step(refunder, { facts: output.facts, best: output.best });
  })?.steps[1]?.input;
  const filled = (output: object) => fillInput(input, new Map([['researcher', output]]));
  expect(filled({ facts: [] })).toStrictEqual({ facts: [] });
  expect(filled({ facts: [], best: 1 })).toEqual({ facts: [], best: 1 });
  expect(() => filled({})).toThrow('has no "facts"');
});

test('the steps that the function adds become a plan, with ids from the agents and needs from the references', () => {
  const plan = article.plan?.({ topic: 'tides', words: 300, drafts: 2 });
  const facts = { $output: 'researcher', path: 'facts' };
  expect(plan).toEqual({
    steps: [
      { id: 'researcher', agent: 'researcher', instruction: '', input: { topic: 'tides' } },
      { id: 'writer', agent: 'writer', instruction: '', input: { facts, words: 300 } },
      { id: 'writer-2', agent: 'writer', instruction: '', input: { facts, words: 300 } },
      {
        id: 'last',
        agent: 'writer',
        instruction: '',
        input: { facts: [{ $output: 'writer' }, { $output: 'writer-2' }], words: 300 },
      },
    ],
    result: 'last',
    sharesKnowledge: true,
  });
  expect(planProblems(plan, undefined)).toEqual([]);
});

test('a step takes the options of a plan', () => {
  const plan = planOf(() => {
    const first = step(
      researcher,
      { topic: 'a' },
      {
        instruction: 'find',
        kind: 'compensable',
        compensate: {
          agent: refunder,
          input: (output) => ({ url: output.best.url }),
        },
      },
    );
    const choice = step([researcher, researcher], { topic: 'b' }, { quorum: 'unanimous', needs: [first] });
    return step(refunder, choice.output.choice, {
      approval: true,
      policy: { startToClose: 5 },
      compensate: false,
    });
  });
  expect(plan?.steps).toEqual([
    {
      id: 'researcher',
      agent: 'researcher',
      instruction: 'find',
      input: { topic: 'a' },
      kind: 'compensable',
      compensate: { agent: 'refunder', input: { url: { $output: 'researcher', path: 'best.url' } } },
    },
    {
      id: 'vote',
      instruction: '',
      input: { topic: 'b' },
      needs: ['researcher'],
      vote: { agents: ['researcher', 'researcher'], quorum: 'unanimous' },
    },
    {
      id: 'refunder',
      agent: 'refunder',
      instruction: '',
      input: { $output: 'vote', path: 'choice' },
      approval: {},
      policy: { startToClose: 5 },
      compensate: false,
    },
  ]);
  expect(planProblems(plan, undefined)).toEqual([]);
});

// oxlint-disable-next-line typescript/no-explicit-any -- each use is one that the types refuse.
test.each<[string, (facts: any) => unknown]>([
  ['converted to text or a number', (facts) => `Facts: ${facts}`],
  ['converted to text or a number', (facts) => facts + 1],
  ['converted to text', (facts) => facts.toString()],
  ['converted to JSON', (facts) => JSON.stringify({ facts })],
  ['iterated', (facts) => [...facts]],
  ['awaited', (facts) => facts.then],
  ['copied or listed', (facts) => ({ ...facts })],
  ['copied or listed', (facts) => Object.keys(facts)],
  ['searched', (facts) => 'a' in facts],
  ['changed', (facts) => (facts.first = 1)],
])('an output that is %s is rejected with its step and field', (use, wrong) => {
  const plan = () =>
    planOf(() => {
      const found = step(researcher, { topic: 'a' });
      wrong(found.output.facts);
      return found;
    });
  expect(plan).toThrow(
    expect.objectContaining({
      type: 'PlanInvalid',
      message: expect.stringMatching(
        `^The output of step "researcher", "facts", has no value while the plan is made, so it cannot be ${use}`,
      ) as string,
    }),
  );
});

test('a method of a value, such as `map`, is rejected, too', () => {
  // @ts-expect-error -- A reference has no methods.
  expect(() => planOf(() => step(researcher, { topic: 'a' }).output.facts.map(String))).toThrow(
    /"facts.map".* called/,
  );
});

test('a step outside of a plan and a plan without a step are rejected', () => {
  expect(() => step(researcher, { topic: 'a' })).toThrow(/outside of the function `plan`/);
  expect(() => planOf(() => ({}))).toThrow(/return a step/);
  expect(() => planOf(() => [step(researcher, { topic: 'a' })])).toThrow(
    /got a list: return a step that takes/,
  );
});

test.each([
  ['"person"', 'person'],
  ['nothing', undefined],
  ['{}', {}],
  ['[]', []],
  ['["person"]', ['person']],
])('a step for %s instead of an agent is refused', (shown, who) => {
  const untyped = step as unknown as (who: unknown, input: unknown) => object;
  expect(() => planOf(() => untyped(who, {}))).toThrow(
    expect.objectContaining({
      type: 'PlanInvalid',
      message: expect.stringMatching(/first argument of `step` to be an agent.* got /) as string,
    }),
  );
  expect(() => planOf(() => untyped(who, {}))).toThrow(`got ${shown}`);
});

test('a plan asks a person with the agent `person`', () => {
  const trip = defineTask({
    name: 'trip',
    description: 'Books what a person chooses',
    input: z.object({ city: z.string() }),
    plan({ city }) {
      const found = step(researcher, { topic: city });
      const chosen = step(person, {
        question: `Which hotel in ${city}?`,
        options: ['Havn', 'Fjell'],
        about: found.output.facts,
      });
      return step(writer, { facts: [chosen.output.answer], words: 1 });
    },
  });
  const plan = trip.plan?.({ city: 'Bergen' });
  expect(plan?.steps[1]).toEqual({
    id: 'person',
    agent: 'person',
    instruction: '',
    input: {
      question: 'Which hotel in Bergen?',
      options: ['Havn', 'Fjell'],
      about: { $output: 'researcher', path: 'facts' },
    },
  });
  expect(planProblems(plan, undefined)).toEqual([]);
  const typed = (): unknown => [
    // @ts-expect-error -- A question is a text.
    step(person, { question: 5 }),
    // @ts-expect-error -- The answer is a text, not a number.
    step(writer, { facts: [], words: step(person, {}).output.answer }),
  ];
  expect(typed).toBeInstanceOf(Function);
});

test('a definition needs a name, a schema, and either a plan or a workflow', () => {
  const definition = { name: 'a', description: 'a', input: z.unknown() };
  const define = (more: object) => () => defineTask({ ...definition, ...more } as never);
  const plan = () => undefined;
  expect(define({ plan, name: 'A b' })).toThrow(expect.objectContaining({ type: 'NameInvalid' }));
  expect(define({ plan, input: {} })).toThrow(/`input` to be a Standard Schema in the task "a"/);
  expect(define({})).toThrow(/one function, `run`, `plan` or `workflow`/);
  expect(define({ plan, workflow: plan })).toThrow(/one function, `run`, `plan` or `workflow`/);
  expect(define({ workflow: async function polish() {} })()).toMatchObject({ workflow: 'polish' });
});

test('inputs and results have the types of the schemas and agents', () => {
  const input: InputOfTask<typeof article> = { topic: 'x' };
  const result: ResultOfTask<typeof article> = 'text';
  const tasks: readonly Task[] = [article];
  expect([input, result, tasks]).toHaveLength(3);
  const typed = (): unknown => {
    const found = step(researcher, { topic: 'x' });
    // @ts-expect-error -- The facts are no number.
    step(writer, { facts: ['x'], words: found.output.facts });
    // @ts-expect-error -- There is no such field.
    step(writer, { facts: found.output.fact, words: 3 });
    // @ts-expect-error -- A topic is a text.
    step(researcher, { topic: 5 });
    const optional: WithReferences<string> = found.output.best.url;
    return optional;
  };
  expect(typed).toBeInstanceOf(Function);
});

test('the branches of a plan may return different steps', () => {
  const either = defineTask({
    name: 'either',
    description: 'Finds facts, and writes a text if asked to',
    input: z.object({ text: z.boolean() }),
    plan({ text }) {
      const found = step(researcher, { topic: 'tides' });
      return text ? step(writer, { facts: found.output.facts, words: 3 }) : found;
    },
  });
  const results: ResultOfTask<typeof either>[] = ['text', { facts: [] }];
  // @ts-expect-error -- No branch returns a number.
  results.push(5);
  expect(either.plan?.({ text: true }).result).toBe('writer');
  expect(either.plan?.({ text: false }).result).toBe('researcher');
});
