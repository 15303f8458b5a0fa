import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { z } from 'zod';
import { createAsk } from '../../../src/models/call/ask-model';
import { toGrammarSchema, withGrammarSchemas } from '../../../src/models/output/grammar-schema';
import { createModel } from '../../../src/models/providers/providers';
import { ScriptedModel } from '../../../src/testing';

const toJson = (schema: z.ZodType): object => z.toJSONSchema(schema, { target: 'draft-7' });

test.each([
  ['a date', z.iso.date(), { format: 'date' }],
  ['an email address', z.email().describe('To'), { format: 'email', description: 'To' }],
  ['an escape', z.string().regex(/^\d+$/).describe('Zip'), { description: 'Zip (pattern: ^\\d+$)' }],
  ['a pattern without anchors', z.string().regex(/a/), { description: '(pattern: a)' }],
  ['a simple pattern', z.string().regex(/^[A-Z]{3}$/), { pattern: '^[A-Z]{3}$' }],
  ['a high limit', z.string().max(5000), { description: '(maxLength: 5000)' }],
  ['a low limit', z.string().max(80), { maxLength: 80 }],
])('the schema of %s fits a grammar, also in a field named pattern', (_what, field, expected) => {
  const converted = toGrammarSchema(toJson(z.object({ pattern: z.array(field) })));
  expect(converted).toHaveProperty('properties.pattern.items', { type: 'string', ...expected });
});

describe('a request', () => {
  const schema = toJson(z.object({ day: z.iso.date(), zip: z.string().regex(/^\d+$/) }));
  const prompt = [{ role: 'user' as const, content: [{ type: 'text' as const, text: 'Hi' }] }];
  const output = { prompt, responseFormat: { type: 'json' as const, schema } };
  const tools = { prompt, tools: [{ type: 'function' as const, name: 'book', inputSchema: schema }] };
  const zip = toJson(z.object({ zip: z.string().regex(/^\d+$/) }));
  const strictOutput = { prompt, responseFormat: { type: 'json' as const, schema: zip } };
  let server: ScriptedModel;
  beforeAll(async () => {
    server = await ScriptedModel.start(() => '{}');
  });
  afterEach(() => {
    delete process.env['OPENAI_BASE_URL'];
  });
  afterAll(() => server.close());

  /** Returns the body that the server gets. */
  async function send(name: string, request: LanguageModelV3CallOptions): Promise<unknown> {
    await createAsk(createModel(name, server.url, 'any'), name)(request);
    return server.calls.at(-1)?.request.body;
  }

  it.each([
    ['compatible/local', 'an output', output],
    ['ollama/local', 'a tool', tools],
    ['openai/local', 'an output', output],
    ['openai/local', 'an output that becomes strict', strictOutput],
    ['openai/local', 'a tool', tools],
  ])('to %s with %s has no pattern', async (name, _what, request) => {
    process.env['OPENAI_BASE_URL'] = server.url;
    expect(JSON.stringify(await send(name, request))).not.toContain('"pattern"');
  });

  it.each(['xai.chat', 'mistral.chat', 'groq.chat'])('to the hosted provider %s is unchanged', (provider) => {
    expect(withGrammarSchemas(output, provider)).toBe(output);
  });

  it.each(['openai/gpt-6-luna', 'anthropic/claude-haiku-5-5'])('to %s has the whole schema', async (name) => {
    delete process.env['OPENAI_BASE_URL'];
    expect(JSON.stringify(await send(name, tools))).toContain('"pattern"');
  });
});
