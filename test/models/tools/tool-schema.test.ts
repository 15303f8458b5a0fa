// Schemas that MCP allows and providers refuse, against the strict scripted model.
import type { JSONSchema7 } from '@ai-sdk/provider';
import { jsonSchema, tool } from 'ai';
import { modelAgent } from '../../../src/models/model-agent';
import { openModel } from '../../../src/models/providers/providers';
import { flattenRoot } from '../../../src/models/schemas/flatten-root';
import { callScripted, modelOfFile } from '../scripted';

const model = modelOfFile();
const TEXT = { type: 'string' } as const;
const CLAUDE = 'anthropic/claude-haiku-5-5';
const OPENAI = 'openai/gpt-6-luna';
const FORMS: JSONSchema7[] = ['content', 'url'].map((name) => ({
  type: 'object',
  properties: { [name]: TEXT },
  required: [name],
}));

test.each<[string, JSONSchema7]>([
  [CLAUDE, { anyOf: FORMS }],
  [CLAUDE, { oneOf: FORMS }],
  [CLAUDE, { allOf: FORMS }],
  ['openrouter/anthropic/claude-haiku-5.5', { anyOf: FORMS }],
  [OPENAI, { properties: {}, oneOf: FORMS }],
  [OPENAI, { properties: { url: TEXT }, not: { required: ['content'] } }],
  [OPENAI, { properties: { url: TEXT, tags: { type: 'array' } } }],
])('%s refuses the schema %j, but can call its tool in an agent', async (name, keywords) => {
  const schema: JSONSchema7 = { type: 'object', ...keywords };
  const prompt = [{ role: 'user' as const, content: [{ type: 'text' as const, text: 'go' }] }];
  const tools = [{ type: 'function' as const, name: 'attach', inputSchema: schema }];
  await expect((await openModel(name)).doGenerate({ prompt, tools })).rejects.toMatchObject({
    statusCode: 400,
    responseBody: expect.stringMatching(/top level|missing items/) as string,
  });

  const inputs: unknown[] = [];
  const attach = tool({ inputSchema: jsonSchema(schema), execute: (input) => inputs.push(input) });
  const desk = modelAgent({
    name: 'desk',
    description: 'Helps',
    instructions: 'Help.',
    model: name,
    tools: { attach },
  });
  await callScripted(model, desk, 'go', ({ turn }) =>
    turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'attach', input: { url: 'a.png' } }] } : 'done',
  );
  expect(model.calls[0]?.request.tools[0]?.input).toMatchObject({ properties: { url: TEXT } });
  expect(inputs).toEqual([{ url: 'a.png' }]);
});

test('a union keeps each value of its tag, and requires only the fields of all branches', () => {
  const oneOf = [
    { properties: { action: { const: 'add' }, id: TEXT, text: TEXT }, required: ['action', 'text'] },
    { $ref: '#/$defs/remove' },
  ];
  const $defs = {
    remove: { properties: { action: { const: 'remove' }, id: TEXT }, required: ['action', 'id'] },
  };
  expect(flattenRoot({ description: 'A change', oneOf, $defs })).toEqual({
    type: 'object',
    description: `A change (oneOf: ${JSON.stringify(oneOf)})`,
    properties: { action: { anyOf: [{ const: 'add' }, { const: 'remove' }] }, id: TEXT, text: TEXT },
    required: ['action'],
    $defs,
  });
});

test('a reference into a branch keeps its target', () => {
  const anyOf = [
    { properties: { from: TEXT } },
    { properties: { to: { $ref: '#/anyOf/0/properties/from' } } },
  ];
  expect(flattenRoot({ anyOf })).toMatchObject({
    properties: { to: { $ref: '#/$defs/rootBranches/anyOf/0/properties/from' } },
    $defs: { rootBranches: { anyOf: [{ properties: { from: TEXT } }, {}] } },
  });
});

test('a branch may refer to itself', () => {
  const $defs = { node: { properties: { id: TEXT }, allOf: [{ $ref: '#/$defs/node' }] } };
  expect(flattenRoot({ allOf: [{ $ref: '#/$defs/node' }], $defs })).toMatchObject({
    properties: { id: TEXT },
  });
});
