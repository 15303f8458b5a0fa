import { z } from 'zod';
import {
  type CadreConfig,
  defineAgent,
  defineConfig,
  defineTask,
  defineTeam,
  modelAgent,
  step,
} from '../../../src';
import { resolveConfig, workerOptions } from '../../../src/assembly/config';
import { checkGoalAllowed } from '../../../src/assembly/plan-check';
import { researchTeam } from '../../../src/entries/research';
import { callTask } from '../../../src/testing';

const common = { description: 'For tests', input: z.any() };
const plain = { ...common, output: z.any(), act: () => 1 };
const names = (config: object) => resolveConfig(config, '.').agents.map(({ name }) => name);

beforeAll(() => void jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined));
afterEach(() => void delete process.env['CADRE_MODEL']);

test('a team has no built-in agents and no planner, even with a model', () => {
  process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
  const agents = [defineAgent({ ...plain, name: 'a' }), defineAgent({ ...plain, name: 'b' })];
  expect(names(defineTeam({ agents }))).toEqual(['a', 'b', 'person']);
  expect(names(defineConfig({ agents, embedded: false }))).toContain('planner');
  expect(names(defineTeam({ agents: researchTeam() }))).toEqual(names(defineConfig({})));
});

test.each([
  ['nothing', {}, 'server'],
  ['a leader agent', { agents: [defineAgent({ ...plain, name: 'assigner' })] }, undefined],
  ['a lease', { lease: 5000 }, undefined],
  ['an election', { leadership: 'elected' as const }, 'elected'],
])('a team that asks for %s has the leadership %j', (_name, config, leadership) => {
  expect(resolveConfig(defineTeam(config), '.').leadership).toBe(leadership);
});

describe('the leadership of a copied team', () => {
  const agents = [defineAgent({ ...plain, name: 'assigner' })];
  const team = defineTeam({});

  test.each<[string, CadreConfig, string | undefined]>([
    ['stays without a change', { ...team }, 'server'],
    ['follows a new leader agent', { ...team, agents }, undefined],
    ['follows a new lease', { ...team, lease: 5000 }, undefined],
    ['follows a removed leader agent', { ...defineTeam({ agents }), agents: [] }, 'server'],
    ['follows a leader agent in a later copy', { ...defineTeam(team), agents }, undefined],
    ['is explicit in the original', { ...defineTeam({ leadership: 'server' }), agents }, 'server'],
    ['is explicit in the copy', { ...team, agents, leadership: 'server' }, 'server'],
    ['was assigned', { ...Object.assign(defineTeam({}), { leadership: 'elected' as const }) }, 'elected'],
  ])('%s', (_name, copy, leadership) => {
    expect(defineTeam(copy).leadership).toBe(leadership);
    expect(workerOptions(resolveConfig(copy, '.')).leadership).toBe(leadership);
  });
});

describe('a misspelt option', () => {
  const typo = { compensat: () => undefined } as object;
  const agent = defineAgent({ ...plain, name: 'a', ...typo });
  const lead = modelAgent({ name: 'lead', description: 'Leads', instructions: 'Lead.', agents: [agent] });
  const model = modelAgent({ name: 'm', description: 'Talks', instructions: 'Talk.', ...typo });
  const task = defineTask({ ...common, name: 't', run: () => 1, ...typo });

  test.each([
    ['the team', typo],
    ['the agent "a"', { agents: [agent] }],
    ['the agent "a"', { agents: [lead] }],
    ['the agent "m"', { agents: [model] }],
    ['the task "t"', { tasks: [task] }],
  ])('of %s is an error', (owner, config) => {
    expect(() => defineTeam(config)).toThrow(`\`compensat\` is not an option of ${owner}.`);
  });

  test('is an error in a copy of a team, but not with defineConfig', () => {
    expect(() => names({ ...defineTeam({}), agents: [agent] })).toThrow('`compensat`');
    expect(names(defineConfig({ agents: [agent], tasks: [task] }))).toContain('a');
  });
});

test('a copy of a team can replace a delegate, and a task can be a copy', () => {
  const helper = defineAgent({ ...plain, name: 'helper' });
  const task = defineTask({ ...common, name: 't', run: () => 1 });
  const team = defineTeam({
    agents: [defineAgent({ ...plain, name: 'lead', agents: [helper] })],
    tasks: [defineTask({ ...task, name: 'nightly' } as never)],
  });
  const fake = defineAgent({ ...helper, description: 'Fake' });
  const { agents } = resolveConfig({ ...team, agents: [...team.agents, fake] }, '.');
  expect(agents.filter(({ name }) => name === 'helper')).toMatchObject([{ description: 'Fake' }]);
});

test('a copy of a team has the delegates of its current agents, and keeps changes to a delegate', () => {
  const lead = (description: string) =>
    defineAgent({ ...plain, name: 'lead', agents: [defineAgent({ ...plain, name: 'helper', description })] });
  const helpers = (agents: CadreConfig['agents']) =>
    resolveConfig({ ...team, agents }, '.').agents.filter(({ name }) => name === 'helper');
  const team = defineTeam({ agents: [lead('Old')] });
  const others = team.agents.filter(({ name }) => name !== 'lead');
  expect(helpers([lead('New'), ...others])).toMatchObject([{ description: 'New' }]);
  expect(helpers(others)).toMatchObject([{ description: 'Old' }]);
  const changed = team.agents.map((agent) => ({ ...agent, description: 'Changed' }));
  expect(helpers(changed)).toMatchObject([{ description: 'Changed' }]);
});

test('a list with another value than an agent or a task is refused', () => {
  const agent = defineAgent({ ...plain, name: 'a' });
  expect(() => defineTeam({ agents: [agent, undefined as never] })).toThrow('`agents[1]` of the team');
  expect(() => defineTeam({ tasks: [agent as never] })).toThrow('`tasks[0]` of the team');
  expect(() => defineTeam({ agents: agent as never })).toThrow('to be a list, got object');
});

test('an unknown name is never a goal', () => {
  const tasks = [defineTask({ ...common, name: 'trip', run: () => 1 })];
  const check = (config: object, goal?: string) => () => checkGoalAllowed(resolveConfig(config, '.'), goal);
  const research = defineTeam({ agents: researchTeam(), tasks });
  expect(check(defineTeam({ tasks }), 'book a trip')).toThrow('No task is named "book a trip" (tasks: trip)');
  expect(check(defineTeam({ tasks }))).toThrow('Expected the name of a task (tasks: trip)');
  expect(check(research, 'trp')).toThrow('No task is named "trp"');
  expect(check(research, 'Who is on call?')).not.toThrow();
  expect(check(defineConfig({ tasks }), 'trp')).not.toThrow();
});

describe('a step sees what its task has learned', () => {
  const learner = defineAgent({
    ...plain,
    name: 'learner',
    async act(_input, { knowledge }) {
      const knew = await knowledge.set('facts').has('a');
      knowledge.set('facts').add('a');
      return knew;
    },
  });
  const run = (more: object) =>
    defineTask({
      ...common,
      ...more,
      name: 't',
      run: async (_input, { call }) => call(learner, await call(learner, 1)),
    });
  const plan = defineTask({ ...common, name: 't', plan: () => step(learner, step(learner, 1).output) });

  test.each([
    ['with run', defineTeam, run({}), true],
    ['with a plan', defineTeam, plan, true],
    ['unless it opts out', defineTeam, run({ sharesKnowledge: false }), false],
    ['but not with defineConfig', defineConfig, run({}), false],
  ])('%s', async (_name, define, task, knew) => {
    expect(await callTask('t', {}, { config: define({ agents: [learner], tasks: [task] }) })).toBe(knew);
  });
});
