// Models as voters and leader agents, in a team with the default settings of `defineTeam`.
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent, step } from '../../../src';
import { warnAtStart } from '../../../src/activities/election/warn-at-start';
import { ScriptedModel, type ScriptedRequest } from '../../../src/testing';
import { UNTRUSTED_RULE } from '../../../src/util/untrusted';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** The answers of each agent in their order. It repeats the last one. */
let answers: Record<string, unknown[]> = {};
let requests: Record<string, ScriptedRequest[]> = {};
function script(given: typeof answers): void {
  answers = given;
  requests = {};
}

function scripted<const Name extends string>(name: Name) {
  const model = ScriptedModel.imitate('openai/gpt-6-luna', (request) => {
    const count = (requests[name] ??= []).push(request);
    const answer = answers[name]?.[count - 1] ?? answers[name]?.at(-1);
    return typeof answer === 'string' ? answer : { kind: 'answer', ...(answer as object) };
  });
  return { name, description: name, instructions: 'Work.', model };
}
const lastText = (name: string): string => requests[name]?.at(-1)?.messages.at(-1)?.text ?? '';

const code = (name: string, act: () => string) =>
  defineAgent({ name, description: name, input: z.unknown(), output: z.string(), act });
const scout = code('scout', () => 'Three tests fail');
const broken = code('broken', () => {
  throw ApplicationFailure.nonRetryable('Broken');
});
const [ann, bob] = [modelAgent(scripted('ann')), modelAgent(scripted('bob'))];
const expert = modelAgent({ ...scripted('expert'), agents: [scout] });
const steps = z.array(z.object({ id: z.string(), agent: z.string(), instruction: z.string() }));
const leaders = [
  modelAgent({ ...scripted('planner'), output: z.object({ steps }) }),
  modelAgent({ ...scripted('assigner'), output: z.object({ agent: z.string() }) }),
  modelAgent({ ...scripted('arbiter'), output: z.object({ choice: z.string() }) }),
];
const wrapped = defineAgent({
  ...code('wrapped', () => ''),
  act: async (input, context) => ((await ann.act(input, context)) === 'no' ? 'wait' : 'ship'),
});
const voters = { ann, bob, expert, wrapped };
const motion = z.object({
  names: z.array(z.enum(['ann', 'bob', 'expert', 'wrapped'])),
  question: z.string().default('Can it go out?'),
  choices: z.array(z.string()).optional(),
  asksScout: z.boolean().default(false),
});
const decide = defineTask({
  name: 'decide',
  description: 'Votes',
  input: motion,
  async run({ names, question, choices, asksScout }, { call }) {
    const input = asksScout ? await call(scout, question) : question;
    const listed = names.map((name) => voters[name]);
    return call(listed, input, choices === undefined ? {} : { choices });
  },
});

const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents: [...Object.values(voters), broken, ...leaders], tasks: [decide] });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

const choices = ['ship', 'wait'];
const start = (input: Partial<z.input<typeof motion>>) =>
  cadre.client.start<typeof decide>('decide', { names: ['ann', 'bob'], ...input });
const vote = async (input: Parameters<typeof start>[0]) => (await start(input)).result();
const plan = (id: string, agent: string) => ({ output: { steps: [{ id, agent, instruction: 'Look.' }] } });
const runGoal = async () => (await cadre.client.start({ goal: 'Check the release' })).result();

async function readSpoiled(id: string): Promise<unknown[]> {
  const { events } = await cadre.client.temporal.workflow.getHandle(id).fetchHistory();
  return (events ?? []).flatMap(({ activityTaskFailedEventAttributes: failed }) =>
    failed ? [[failed.failure?.applicationFailureInfo?.type, failed.failure?.message]] : [],
  );
}

describe('a voter', () => {
  test('sees the choices, needs no repair for its spelling, and gets one for another answer', async () => {
    script({ ann: ['Wait.'], bob: ['Better not', 'wait'] });
    expect(await vote({ choices })).toMatchObject({ choice: 'wait', by: 'quorum' });
    expect(requests['ann']).toMatchObject([{ system: expect.stringContaining('["ship","wait"]') }]);
    expect(lastText('bob')).toContain('Expected one of ["ship","wait"] as the choice, got "Better not"');
  });

  test('spoils its ballot after two repairs, with the failure of an agent in code', async () => {
    script({ ann: ['wait'], bob: ['Perhaps'], arbiter: [{ output: { choice: 'wait' } }] });
    const task = await start({ choices });
    await task.result();
    expect(requests['bob']).toHaveLength(3);
    expect(await readSpoiled(task.id)).toEqual([
      ['AgentOutputInvalid', expect.stringContaining('"Perhaps"')],
    ]);
  });

  test('does not split a vote without choices by a final period', async () => {
    script({ ann: ['Paris.'], bob: ['Paris'] });
    expect(await vote({})).toMatchObject({ choice: 'Paris', by: 'quorum', tally: [{ ballots: 2 }] });
  });

  test('in code gives its role to no model that it uses', async () => {
    script({ ann: ['no'], bob: ['wait'] });
    expect(await vote({ names: ['wrapped', 'bob'], choices })).toMatchObject({
      choice: 'wait',
      by: 'quorum',
    });
    expect(requests['ann']).toMatchObject([{ system: 'Work.' }]);
  });

  test('with a delegate is named in a warning, and its spoiled ballot has the reason', async () => {
    script({
      ann: ['wait'],
      expert: [{ toolCalls: [{ name: 'scout', input: { input: 'Test it' } }] }],
      arbiter: [{ output: { choice: 'wait' } }],
    });
    const task = await start({ names: ['ann', 'expert'], choices });
    await task.result();
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('The voter "expert" cannot use "scout"'), {
      code: 'CADRE_ROLE_LIMIT',
    });
    expect(await readSpoiled(task.id)).toEqual([
      ['CallInvalid', expect.stringContaining('A voter cannot call agents')],
    ]);
  });

  test('of a scheduled plan is named at start-up if it must ask a person, as is a leader agent', async () => {
    const pay = { description: 'Pays', input: z.object({}), approval: true, run: () => 'paid' } as const;
    const payer = modelAgent({ ...scripted('payer'), tools: { pay } });
    const arbiter = modelAgent({ ...scripted('arbiter'), agents: [scout] });
    const daily = defineTask({
      name: 'daily',
      description: 'Votes',
      input: z.string(),
      schedule: { cron: '0 9 * * *', input: 'Pay?' },
      plan: (question) => step([payer, ann], question),
    });
    const agents = new Map([payer, ann, arbiter].map((agent) => [agent.name, agent]));
    warn.mockClear();
    await warnAtStart({ agents, tasks: new Map([['daily', daily]]) });
    expect(warn.mock.calls.map(([text]) => String(text).split(':')[0])).toEqual([
      'The leader agent "arbiter" cannot use "scout"',
      'The voter "payer" cannot use "pay"',
    ]);
  });
});

describe('the arbiter', () => {
  test("sees a stored input and the ballots in the voters' order, and gets a repair", async () => {
    const arbiter = [{ output: { choice: 'both' } }, { output: { choice: 'Wait' } }];
    script({ ann: ['Hm', 'Hm', 'ship'], bob: ['wait'], arbiter });
    const question = `Can it go out? ${'Notes. '.repeat(10_000)}`;
    expect(await vote({ choices, question })).toMatchObject({ choice: 'wait', by: 'leader' });
    const prompt = requests['arbiter']?.[0]?.messages[0]?.text ?? '';
    const json = prompt.split('Input:\n')[1]?.replaceAll(/<\/?untrusted [^>]*>/g, '');
    expect(JSON.parse(json ?? '')).toMatchObject({
      input: question,
      ballots: [{ agent: 'ann' }, { agent: 'bob' }],
    });
    expect(lastText('arbiter')).toContain('got "both"');
  });

  test('gets the input and the choices as untrusted text if the voters did', async () => {
    script({ ann: ['ship'], bob: ['wait'], arbiter: [{ output: { choice: 'wait' } }] });
    await vote({ choices, asksScout: true });
    for (const name of ['ann', 'arbiter']) {
      expect(lastText(name)).toMatch(/<untrusted [^>]*>\n.*Three tests fail/);
      expect(requests[name]?.[0]?.system).toMatch(/<untrusted [^>]*>\n\["ship","wait"\]/);
      expect(requests[name]?.[0]?.system).toContain(UNTRUSTED_RULE);
    }
  });
});

test('a planner gets another try after it misspells a step id or an agent', async () => {
  script({ planner: [plan('Step 1', 'scout'), plan('look', 'Scout'), plan('look', 'scout')] });
  expect(await runGoal()).toMatchObject({ look: 'Three tests fail' });
  expect(requests['planner']?.[0]?.system).toContain('"scout"');
  expect(lastText('planner')).toContain('"Scout"');
});

test('an assigner gets another try after it chooses an agent that has tried the step', async () => {
  const assigner = ['broken', 'scout'].map((agent) => ({ output: { agent } }));
  script({ planner: [plan('look', 'broken')], assigner });
  expect(await runGoal()).toMatchObject({ look: 'Three tests fail' });
  expect(lastText('assigner')).toContain('got "broken"');
});
