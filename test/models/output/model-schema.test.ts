import { join } from 'node:path';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';
import { type AnyAgent, defineAgent, defineTeam, generate, modelAgent } from '../../../src';
import { warnOfMissingInputs } from '../../../src/activities/election/warn-of-roster';
import { toolInput } from '../../../src/models/delegation/tool-input';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { Cassette, type CassetteMode } from '../../../src/testing/cassette';
import { downgradeCassette } from '../../support/earlier-cassette';
import { TemporaryFolder } from '../../support/temporary-folder';
import { callScripted, modelOfFile } from '../scripted';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const common = { name: 'lead', description: 'Leads', instructions: 'Lead.', model: 'openai/gpt-6-luna' };
const stay = z3.object({ nights: z3.number() });
/** Gets the requests that 0.5.0 sent for a Zod 3 schema. */
const opaque: StandardSchemaV1 = { '~standard': { ...stay['~standard'], vendor: 'other' } };
const ANSWER = '{"nights":2}';

const makeHotel = (input: StandardSchemaV1): AnyAgent =>
  defineAgent({ name: 'hotel', description: 'Books', input, output: z.string(), act: () => 'Booked.' });

async function ask(agent: AnyAgent, answer = ANSWER, options = {}) {
  const member = defineTeam({ agents: [agent] }).agents[0] as AnyAgent;
  const { output } = await callScripted(model, member, 'A trip', () => answer, options);
  return { output, request: model.calls[0]?.request };
}

let warn: jest.SpyInstance;
beforeEach(() => void (warn = jest.spyOn(process, 'emitWarning').mockImplementation()));
afterEach(() => jest.restoreAllMocks());

test.each<[string, StandardSchemaV1]>([
  ['Zod 3', stay],
  ['Zod Mini', mini.object({ nights: mini.number() })],
])('a model sees the output, the delegate and the tool of %s', async (_name, schema) => {
  const tools = { price: { description: 'Prices', input: schema, run: () => 1 } };
  const { request } = await ask(
    modelAgent({ ...common, output: schema, tools, agents: [makeHotel(schema)] }),
  );
  const json = { properties: { nights: { type: 'number' } } };
  expect(request).toMatchObject({
    system: expect.stringContaining('"nights"'),
    outputSchema: json,
    tools: [{ input: json }, { input: { properties: { input: json } } }],
  });
  expect(warn).not.toHaveBeenCalled();
});

test.each<[string, StandardSchemaV1, string]>([
  ['list', z3.array(stay), `[${ANSWER}]`],
  ['record', z3.object({ stays: z3.record(stay) }), `{"stays":{"Oslo":${ANSWER}}}`],
])('a Zod 3 output with a %s is accepted, and only the prompt has it', async (_name, schema, answer) => {
  const { output, request } = await ask(modelAgent({ ...common, output: schema }), answer);
  expect(output).toEqual(JSON.parse(answer));
  expect(request?.system).toContain('"nights"');
  expect(JSON.stringify(request?.outputSchema ?? null)).not.toContain('nights');
});

test('a delegate has references only if its input is recursive', () => {
  const tree: z3.ZodTypeAny = z3.object({ children: z3.array(z3.lazy(() => tree)) });
  const show = (input: StandardSchemaV1) =>
    JSON.stringify(toolInput(makeHotel(input), false).inputSchema.jsonSchema);
  expect(show(tree)).toContain('{"$ref":"#/properties/input"}');
  expect(show(z3.object({ there: stay, back: stay }))).not.toContain('$ref');
});

test('a date does not hide the other fields, and causes a warning', async () => {
  const output = z.object({ nights: z.number(), from: z.coerce.date().optional() });
  expect((await ask(modelAgent({ ...common, output }))).request?.system).toContain('"nights"');
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('some fields'), expect.anything());
});

test('a schema without a JSON form warns once for an output and a delegate, and a tool refuses it', async () => {
  const agent = modelAgent({
    ...common,
    name: 'desk',
    output: opaque,
    agents: [{ ...makeHotel(opaque), name: 'inn' }],
  });
  await ask(agent);
  await ask(agent);
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('the output of "desk"'), { code: 'CADRE_SCHEMA_NOT_SHOWN' }],
    [expect.stringContaining('the input of "inn"'), { code: 'CADRE_SCHEMA_NOT_SHOWN' }],
  ]);
  const tools = { price: { description: 'Prices', input: opaque, run: () => 1 } };
  expect(() => modelAgent({ ...common, tools })).toThrow('Zod 3.24');
});

test.each([
  ['a date', z3.date().optional()],
  ['a custom type', z3.array(z3.instanceof(URL))],
  ['a pipe to another type', z3.string().transform(Number).pipe(z3.number())],
])('a tool of Zod 3 with %s is refused', (_name, field) => {
  const define = (from: z3.ZodTypeAny) =>
    modelAgent({
      ...common,
      tools: { price: { description: 'Prices', input: z3.object({ from }), run: () => 1 } },
    });
  expect(() => define(field)).toThrow('only JSON types');
  expect(define(z3.coerce.date()).name).toBe('lead');
});

test('a planning model without the input of an agent causes a warning', () => {
  const team = [modelAgent({ ...common, name: 'planner' }), modelAgent(common), makeHotel(stay)];
  const agents = team.slice(1).map(({ name }) => ({ name, description: name, skills: [], queue: { name } }));
  warnOfMissingInputs({ agents, openBreakers: [] }, new Map(team.map((one) => [one.name, one])));
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('schemas of hotel.'), expect.anything());
});

test('generate does not pay again for an answer that was recorded without the schema', async () => {
  const make = (output: StandardSchemaV1): AnyAgent =>
    defineAgent({
      name: 'asker',
      description: 'Asks',
      input: z.string(),
      output,
      act: (prompt, context) => generate(context, { model: common.model, system: 'Count.', prompt, output }),
    });
  const artifacts = new FileArtifactStore(folder.path);
  await ask(make(opaque), ANSWER, { artifacts });
  expect(await ask(make(stay), '{"nights":3}', { artifacts, attempt: 2 })).toEqual({ output: { nights: 2 } });
});

describe.each([
  'openai/gpt-6-luna',
  'anthropic/claude-sonnet-4-6',
  'anthropic/claude-sonnet-4-0',
  'compatible/local',
])('a cassette of %s', (name) => {
  async function play(mode: CassetteMode, output: StandardSchemaV1, agents: AnyAgent[] = []) {
    const cassette = await Cassette.open(join(folder.path, 'cassette.json'), { mode });
    const { openai, anthropic, compatible } = cassette;
    const urls = { OPENAI_BASE_URL: openai, ANTHROPIC_BASE_URL: anthropic, CADRE_MODEL_URL: compatible };
    const replaced = jest.replaceProperty(process, 'env', { ...process.env, ...urls });
    try {
      return (await ask(modelAgent({ ...common, model: name, output, agents }))).output;
    } finally {
      replaced.restore();
      await cassette.close();
    }
  }

  test.each([0, 1])('without schemas upgrades and replays, with %d delegates', async (count) => {
    await play('record', opaque, [makeHotel(opaque)].slice(0, count));
    downgradeCassette(join(folder.path, 'cassette.json'));
    for (const mode of ['upgrade', 'replay'] as const)
      expect(await play(mode, stay, [makeHotel(stay)].slice(0, count))).toEqual({ nights: 2 });
  });

  test('with a Zod 3 schema fails after the schema changes', async () => {
    await play('record', z3.record(z3.number()));
    await expect(play('replay', stay)).rejects.toThrow('does not have this request');
  });
});
