import type * as V6 from 'ai-6';
import type * as V7 from 'ai';
import { z } from 'zod';
import { type AgentContext, generate, modelAgent } from '../../src';
import { runPrepare } from '../../src/models/prepare';
import { ScriptedModel } from '../../src/testing/scripted-model';

type LanguageModel = V6.LanguageModel | V7.LanguageModel;

const desk = { name: 'desk', description: 'Helps', instructions: 'Help.' };

test("`model` and `prepare` accept the SDK's type `LanguageModel`", () => {
  const model = ScriptedModel.imitate('openai/gpt-6-luna', () => 'Done.') as LanguageModel;
  expect(modelAgent({ ...desk, model, prepare: () => ({ model }) }).name).toBe('desk');
  expect(modelAgent({ ...desk, model: [model], prepare: () => ({ model: [model] }) }).name).toBe('desk');
});

test('a model of AI SDK 5 is refused with advice', async () => {
  const model = { specificationVersion: 'v2', provider: 'old', modelId: 'old' } as LanguageModel;
  const advice = 'AI SDK 5. Update its provider package';
  const context = {} as AgentContext;
  expect(() => modelAgent({ ...desk, model })).toThrow(advice);
  expect(() => modelAgent({ ...desk, model: ['openai/gpt-6-luna', model] })).toThrow(advice);
  await expect(generate(context, { model, system: '', prompt: '', output: z.string() })).rejects.toThrow(
    advice,
  );
  const prepare = (): object => ({ model });
  await expect(runPrepare({ name: 'desk', prepare }, '', context)).rejects.toThrow(advice);
});
