import { createOpenAI } from '@ai-sdk/openai';
import { modelAgent } from '../../src/models/model-agent';
import type { ModelObject } from '../../src/models/providers/model-object';
import { retiredModels } from '../../src/models/retired-models';

const agent = (name: string, model: string | ModelObject) =>
  modelAgent({ name, model, description: 'Greets', instructions: 'Greet.' });
const MINI = 'openai/gpt-5-mini';

test('a retired model is reported once, with everything that uses it', () => {
  const agents = [
    agent('a', MINI),
    agent('b', createOpenAI()('gpt-5-mini')),
    agent('c', 'openai/gpt-6-luna'),
  ];
  expect(retiredModels(agents, Date.parse('2026-12-11'), { CADRE_MODEL: MINI })).toEqual([
    {
      message: 'openai/gpt-5-mini was retired on 2026-12-11',
      fix: 'Choose a current model for CADRE_MODEL, agent "a", agent "b", unless your server continues to offer this one.',
    },
  ]);
});

test('a model is reported from 30 days before its retirement', () => {
  const on = (day: string) => retiredModels([agent('a', MINI)], Date.parse(day), {});
  expect(on('2026-11-10')).toEqual([]);
  expect(on('2026-11-11')).toMatchObject([{ message: 'openai/gpt-5-mini will be retired on 2026-12-11' }]);
});

test('a model is not reported while its cloud serves it, or if models are off', () => {
  const onAzure = agent('a', createOpenAI({ name: 'azure' })('gpt-5-mini'));
  expect(
    retiredModels([onAzure], Date.parse('2026-12-26'), { CADRE_MODEL: MINI, CADRE_OFFLINE: '1' }),
  ).toEqual([]);
});
