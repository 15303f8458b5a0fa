import { z } from 'zod';
import { type CadreConfig, defineAgent, defineTask, defineTeam, modelAgent, step } from '../../../src';
import { resolveConfig, workerOptions } from '../../../src/assembly/config';
import { checkGoalAllowed } from '../../../src/assembly/plan-check';
import { researchTeam } from '../../../src/entries/research';
import { callTask } from '../../../src/testing';
import { resolveLeadership } from '../../../src/workers/worker-options';

const common = { description: 'For tests', input: z.any() };
const plain = { ...common, output: z.any(), act: () => 1 };
const names = (config: object) => resolveConfig(config, '.').agents.map(({ name }) => name);

beforeAll(() => void jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined));
afterEach(() => void delete process.env['CADRE_MODEL']);

test('a team has no built-in agents and no planner, even with a model', () => {
  process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
  const agents = [defineAgent({ ...plain, name: 'a' }), defineAgent({ ...plain, name: 'b' })];
  expect(names(defineTeam({ agents }))).toEqual(['a', 'b', 'person']);
  expect(names({ agents })).toEqual(['a', 'b', 'person']);
});

describe('the leadership', () => {
  const agents = [defineAgent({ ...plain, name: 'assigner' })];
  const team = defineTeam({});

  test.each<[string, string, CadreConfig]>([
    ['a team', 'server', team],
    ['a plain object', 'server', {}],
    ['a copy with a new leader agent', 'elected', { ...team, agents }],
    ['a copy with a new lease', 'elected', { ...team, lease: 5000 }],
    ['a copy without its leader agent', 'server', { ...defineTeam({ agents }), agents: [] }],
    ['a copy of a team that names it', 'server', { ...defineTeam({ leadership: 'server' }), agents }],
    ['a copy that names it', 'elected', { ...team, leadership: 'elected' }],
  ])('of %s is %s', (_name, leadership, config) => {
    expect(resolveLeadership(workerOptions(resolveConfig(config, '.'))).leadership).toBe(leadership);
  });
});

describe('a misspelt option', () => {
  const typo = { compensat: () => undefined } as object;
  const agent = { ...defineAgent({ ...plain, name: 'a' }), ...typo };
  const lead = modelAgent({ name: 'lead', description: 'Leads', instructions: 'Lead.', agents: [agent] });

  test.each([
    ['the team', typo],
    ['the agent "a"', { agents: [agent] }],
    ['the agent "a"', { agents: [lead] }],
  ])('of %s is an error', (owner, config) => {
    expect(() => defineTeam(config)).toThrow(`\`compensat\` is not an option of ${owner}.`);
  });

  test('is an error in a copy of a team, and in a plain object', () => {
    expect(() => names({ ...defineTeam({}), agents: [agent] })).toThrow('`compensat`');
    expect(() => names({ agents: [agent] })).toThrow('`compensat`');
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
  const check = (config: object, goal?: string) => () =>
    checkGoalAllowed(resolveConfig(config, '.', 'cadre.config.ts'), goal);
  const research = defineTeam({ agents: researchTeam(), tasks });
  expect(check(defineTeam({ tasks }), 'book a trip')).toThrow('No task is named "book a trip" (tasks: trip)');
  expect(check(defineTeam({ tasks }))).toThrow('Expected the name of a task (tasks: trip)');
  expect(check({ tasks }, 'trp')).toThrow('No task is named "trp"');
  expect(check(research, 'trp')).toThrow('No task is named "trp"');
  expect(check(research, 'Who is on call?')).not.toThrow();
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
    ['also in a plain object', (config: CadreConfig) => config, run({}), true],
  ])('%s', async (_name, define, task, knew) => {
    expect(await callTask('t', {}, { config: define({ agents: [learner], tasks: [task] }) })).toBe(knew);
  });
});
