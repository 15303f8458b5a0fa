// Checks that an agent works the same with every provider. The scripted model rejects the requests that the
// real APIs reject.
import { z } from 'zod';
import { outcomeOf } from '../../src/core/errors/outcome';
import { createAsk } from '../../src/models/call/ask-model';
import { modelAgent } from '../../src/models/model-agent';
import { modelFailure } from '../../src/models/call/model-failure';
import { openModel } from '../../src/models/providers/providers';
import { tryAbility } from '../../src/models/providers/try-model';
import type { Script, ScriptedReply } from '../../src/testing/scripted-model';
import { callScripted, modelOfFile } from './scripted';

const model = modelOfFile();

/**
 * `both`: accepts tools and a schema in one request. Other providers would answer at once, without calling a
 * tool.
 */
const PROVIDERS = [
  { name: 'openai/gpt-6-luna', both: true },
  { name: 'openai/gpt-4.1', both: true },
  { name: 'anthropic/claude-sonnet-4-6', both: true },
  { name: 'google/gemini-3-pro', both: false },
  { name: 'openrouter/meta/llama', both: false },
  { name: 'compatible/any', both: false },
] as const;

const described = { name: 'asker', description: 'an agent', instructions: 'Do what the step says.' } as const;
const weather = z.object({ city: z.string(), degrees: z.number().optional() });
const tools = {
  measure: {
    description: 'Measures the temperature of a city',
    input: z.object({ city: z.string(), unit: z.string().optional() }),
    effect: 'read',
    trusted: true,
    run: ({ city }: { city: string }) => (city === 'Rome' ? 31 : 0),
  },
  now: { description: 'The time', input: z.object({}), effect: 'read', trusted: true, run: () => 'noon' },
} as const;
const measure = { kind: 'answer', toolCalls: [{ name: 'measure', input: { city: 'Rome' } }] } as const;

describe.each(PROVIDERS)('$name', ({ name, both }) => {
  const agent = (changes: object) => modelAgent({ ...described, model: name, ...changes });

  test.each([true, false])('answers with text (streamed: %s)', async (stream) => {
    const { output } = await callScripted(model, agent({ stream }), {}, () => 'It rains.');
    expect(output).toBe('It rains.');
    expect(model.calls.map(({ request }) => request.stream)).toEqual([stream]);
  });

  test('answers with JSON for a schema that has optional fields', async () => {
    const { output } = await callScripted(model, agent({ output: weather }), {}, ({ outputSchema }) => {
      expect(outputSchema).toMatchObject({ properties: { city: { type: 'string' } } });
      return { kind: 'answer', output: { city: 'Rome' } };
    });
    expect(output).toEqual({ city: 'Rome' });
    expect(model.calls).toHaveLength(1);
  });

  test.each([true, false])('calls tools, and gets its reasoning back (streamed: %s)', async (stream) => {
    const { output } = await callScripted(model, agent({ tools, stream }), {}, ({ turn, messages }) =>
      turn === 1
        ? { ...measure, reasoning: 'I need to measure.' }
        : `It has ${messages.at(-1)?.text} degrees.`,
    );
    expect(output).toBe('It has 31 degrees.');
    expect(model.calls).toHaveLength(2);
  });

  test.each([true, false])('calls tools before it answers with JSON (streamed: %s)', async (stream) => {
    const invented = { kind: 'answer', output: { city: 'Rome', degrees: 5 } } as const;
    const script: Script = ({ turn, messages, tools: offered, outputSchema }) => {
      // Such a server restricts the answer to the schema, so that no tool can be called.
      if (!both && outputSchema !== undefined) return invented;
      if (turn === 1) return measure;
      const answer = { city: 'Rome', degrees: Number(messages.at(-1)?.text) };
      const byTool = offered.find((tool) => tool.name === 'answer');
      if (byTool === undefined) return { kind: 'answer', output: answer };
      return { kind: 'answer', toolCalls: [{ name: 'answer', input: answer }] };
    };
    const { output } = await callScripted(model, agent({ tools, output: weather, stream }), {}, script);
    expect(output).toEqual({ city: 'Rome', degrees: 31 });
    expect(model.calls).toHaveLength(2);
  });

  test.each([true, false])('a refusal ends the step with its reason (streamed: %s)', async (stream) => {
    const refusal: ScriptedReply = { kind: 'answer', refusal: 'I do not help with that.' };
    await expect(
      callScripted(model, agent({ output: weather, stream }), {}, () => refusal),
    ).rejects.toMatchObject({
      type: 'ModelRefused',
      message: 'The model refused to answer: I do not help with that.',
    });
    expect(model.calls).toHaveLength(1);
  });

  test('accepts tools whose schema has no properties, like some MCP tools', async () => {
    model.becomes(() => 'noon');
    const ask = createAsk(await openModel(name), name);
    const prompt = [{ role: 'user' as const, content: [{ type: 'text' as const, text: 'Hello?' }] }];
    const now = { type: 'function', name: 'now', inputSchema: { type: 'object' } } as const;
    expect(await ask({ prompt, tools: [now] })).toMatchObject({ content: [{ text: 'noon' }] });
    expect(JSON.stringify(model.calls.at(-1)?.request.tools)).toContain('"properties":{}');
  });

  test("the doctor sends a tool's result back, and reports a refusal of it", async () => {
    const call = {
      kind: 'answer',
      reasoning: 'Hm',
      toolCalls: [{ name: 'weather', input: { city: 'Oslo' } }],
    } as const;
    model.becomes(({ turn }) => (turn === 1 ? call : 'It is sunny.'));
    expect(await tryAbility(name, 'tools')).toBeUndefined();
    expect(model.calls.at(-1)?.request.messages.at(-1)).toMatchObject({ role: 'tool', text: 'Sunny' });
    model.becomes(({ turn }) => (turn === 1 ? call : { kind: 'error', status: 400 }));
    expect(await tryAbility(name, 'tools')).toContain("the request with the tool's result failed");
  });

  test('respects a rate limit', async () => {
    model.becomes(() => ({ kind: 'error', status: 429, message: 'Slow down', retryAfter: 7 }));
    const ask = createAsk(await openModel(name), name);
    const prompt = [{ role: 'user' as const, content: [{ type: 'text' as const, text: 'Hello?' }] }];
    const failure = await Promise.resolve(ask({ prompt })).catch((error: unknown) =>
      modelFailure(error, name),
    );
    expect(failure).toMatchObject({ type: 'ModelUnavailable', message: `${name} answered 429: Slow down` });
    expect(outcomeOf(failure, Date.now())).toEqual({ paced: 7000 });
  });

  test('a conversation that outgrows the context continues with a summary', async () => {
    const logs = {
      log: {
        description: 'The log of a day',
        input: z.object({ day: z.number() }),
        effect: 'read',
        run: ({ day }: { day: number }) => `day ${day}: all is well\n`.repeat(2000),
      },
    };
    let day = 0;
    const { output, decisions } = await callScripted(
      model,
      agent({ tools: logs }),
      {},
      ({ tools: offered, bytes }) => {
        if (bytes > 100_000) {
          return {
            kind: 'error',
            status: 400,
            message: "This model's maximum context length is 20000 tokens.",
          };
        }
        if (offered.length === 0 || (day += 1) === 4) return 'All was well.';
        return { kind: 'answer', toolCalls: [{ name: 'log', input: { day } }] };
      },
    );
    expect(output).toBe('All was well.');
    expect(decisions.map(({ type }) => type)).toContain('conversationSummarised');
  });

  test('explains what to do about a prompt that is too long', async () => {
    const message = "This model's maximum context length is 20000 tokens.";
    await expect(
      callScripted(model, agent({}), {}, () => ({ kind: 'error', status: 400, message })),
    ).rejects.toMatchObject({
      type: 'ModelRefused',
      message: expect.stringMatching(/maximum context length.*maxResultBytes/) as string,
    });
    expect(model.calls).toHaveLength(1);
  });
});
