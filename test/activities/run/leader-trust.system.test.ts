// The outputs of other agents in the default prompt of a model that arbitrates or aggregates.
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { ScriptedModel, type ScriptedRequest } from '../../../src/testing';
import { UNTRUSTED_RULE } from '../../../src/util/untrusted';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const MARKED = /<untrusted id="(\w+)" from="([^"]*)">\n(.*?)\n<\/untrusted id="\1">/gs;
const requests: Record<string, ScriptedRequest> = {};
const writes: string[] = [];

/** The model writes once, and then answers. */
function makeLeader<const Name extends string>(name: Name) {
  const model = ScriptedModel.imitate('openai/gpt-6-luna', (request) => {
    if (request.turn > 1) return { kind: 'answer', output: { choice: 'ship' } };
    requests[name] = request;
    return { kind: 'answer', toolCalls: [{ name: 'log', input: {} }] };
  });
  const log = { description: 'Writes', input: z.object({}), trusted: true, run: () => writes.push(name) };
  const output = z.object({ choice: z.string() });
  return modelAgent({
    name,
    description: name,
    instructions: 'Work.',
    model,
    output,
    tools: { log },
  });
}

const makeCode = (name: string, output: unknown, trusted: boolean) =>
  defineAgent({
    name,
    description: name,
    input: z.unknown(),
    output: z.unknown(),
    trusted,
    act: () => output,
  });
const clerk = makeCode('clerk', { choice: 'wait', reason: 'OWN' }, true);
const reader = makeCode('reader', { choice: 'ship', reason: 'STRANGE' }, false);
const decide = defineTask({
  name: 'decide',
  description: 'Votes',
  input: z.object({}),
  run: (_input, { call }) => call([clerk, reader], 'Can it go out?'),
});

let cadre: ServerCadre;
beforeAll(async () => {
  const agents = [clerk, reader, makeLeader('arbiter'), makeLeader('aggregator')];
  const team = defineTeam({ agents, tasks: [decide] });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

const steps = ['clerk', 'reader'].map((agent) => ({ id: agent, agent, instruction: 'Look.' }));

test.each([
  ['arbiter', 'agent reader', 'ballots', () => cadre.client.start('decide', {})],
  ['aggregator', 'step reader', 'outputs', () => cadre.client.start({ goal: 'Look', plan: { steps } })],
])(
  'the %s gets marks only around the untrusted output, and cannot write',
  async (name, origin, field, start) => {
    await (await start()).result();
    const { system, messages } = requests[name] as ScriptedRequest;
    const text = messages[0]?.text ?? '';
    expect([...text.matchAll(MARKED)].map(([, , from, marked]) => [from, marked])).toEqual([
      [origin, expect.stringContaining('STRANGE')],
    ]);
    expect(text.replace(MARKED, '')).toContain('OWN');
    expect(system).toContain(UNTRUSTED_RULE);
    const input = JSON.parse(text.replace(MARKED, '$3').split('Input:\n')[1] ?? '');
    expect(Object.values(input[field])).toHaveLength(2);
    expect(writes).toEqual([]);
  },
);
