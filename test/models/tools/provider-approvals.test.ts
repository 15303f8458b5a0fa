import { z } from 'zod';
import { modelAgent } from '../../../src/models/model-agent';
import { loadSdk } from '../../support/sdk-versions';
import { attemptsOfEachTest, inOrder } from '../loop/attempts';
import { imitateHostedMcp } from './hosted-mcp';

const step = attemptsOfEachTest();

function makeDesk(own: string[], settings: object = {}, more: object = {}) {
  const { server, model, tracker } = imitateHostedMcp(own);
  const events: string[] = [];
  const agent = new (loadSdk(7).ToolLoopAgent)({
    model,
    tools: { tracker, note: { inputSchema: z.object({}), execute: () => events.push('note') } },
    onStepFinish: () => events.push('step'),
    onFinish: ({ steps }: { steps: unknown[] }) => events.push(`finish ${steps.length}`),
    ...settings,
  });
  const desk = modelAgent({
    name: 'desk',
    description: 'Helps',
    agent,
    rights: { note: { trusted: true } },
    ...more,
  });
  return { server, events, desk };
}

test.each([
  ['yes', []],
  ['no', []],
  ['yes', ['note']],
  ['no', ['note']],
])('the provider gets the answer %s after the calls %j, also in a retry', async (answer, own) => {
  const { server, events, desk } = makeDesk(own);
  await expect(step.run(desk, inOrder())).rejects.toMatchObject({ type: 'QuestionAsked' });
  expect(server.bodies).toHaveLength(1);
  const answers = { [`${own.length + 1}.approval`]: answer };
  server.isDown = true;
  await expect(step.run(desk, inOrder(), { answers })).rejects.toThrow('503');
  server.isDown = false;
  const { output } = await step.run(desk, inOrder());
  expect(output).toBe(answer === 'yes' ? 'Closed.' : 'Fine.');
  expect(server.bodies.map(({ store }) => store)).toEqual([undefined, undefined, undefined]);
  expect(server.bodies[2]).toEqual(server.bodies[1]);
  expect(server.bodies[2].input.filter(({ type = '' }) => /_(output|response)$/.test(type))).toMatchObject([
    ...own.map((name) => ({ call_id: name })),
    { approval_request_id: 'mcpr_1', approve: answer === 'yes' },
  ]);
  expect(events).toEqual([...own, 'step', 'step', 'finish 2']);
});

test.each([
  ['store: false', { providerOptions: { openai: { store: false } } }, {}],
  ['maxSteps', {}, { maxSteps: 1 }],
])('no person is asked if `%s` keeps the answer from the provider', async (name, settings, more) => {
  await expect(step.run(makeDesk([], settings, more).desk, inOrder())).rejects.toThrow(name);
});
