// The default prompt of 0.3.0 had a line for an empty instruction. Ids and keys that hash the prompt must not change.
import { z } from 'zod';
import { defineAgent, modelAgent, storeFile } from '../../../src';
import { DOWN, attemptsOfEachTest, calling, inOrder } from './attempts';
import { withKeysByRequest } from '../../support/earlier-data';

const step = attemptsOfEachTest();

/** Returns an agent that calls the `act` of a model agent, so that the conversation's id hashes its prompt. */
function wrapClerk(input: unknown, options: object = {}) {
  const clerk = modelAgent({
    name: 'clerk',
    description: 'Helps',
    instructions: 'Help.',
    model: 'openai/gpt-6-luna',
    input: z.unknown(),
    ...options,
  });
  return defineAgent({
    name: 'outer',
    description: 'Calls the clerk',
    input: z.string(),
    output: z.string(),
    act: async (_input, context) =>
      clerk.act(input instanceof File ? await storeFile(context.artifacts, input) : input, context),
  });
}

const listPrompts = () => step.requests.map(({ messages }) => messages[0]?.text);
const NAMED = { instruction: '', generatedGoal: true } as const;

test.each([
  ['b4bbc2d727', wrapClerk('a'), {}, 'Goal: a goal\n\nInput:\na'],
  ['2a8f19606e', wrapClerk('a'), NAMED, 'Input:\na'],
  ['45fe6d36fd', wrapClerk(null), NAMED, 'Follow your instructions.'],
  [
    '8307dc34e7',
    wrapClerk(new File(['a'], 'a.txt')),
    {},
    expect.stringMatching(/^Goal: a goal\n\nInput:.*<file/s),
  ],
  [
    '7029cb45a6',
    wrapClerk('a'),
    { instruction: 'Greet' },
    'Goal: a goal\n\nYour part of it: Greet\n\nInput:\na',
  ],
  ['7c1119c6a8', wrapClerk('a', { prompt: () => 'Input:\na' }), NAMED, 'Input:\na'],
])('a conversation has the id %s of 0.3.0, and no empty instruction', async (id, agent, options, prompt) => {
  await step.run(agent, inOrder(), { instruction: '', ...options });
  expect(listPrompts()).toEqual([prompt]);
  expect(step.countStored(`"place":"${id}/0"`)).toBe(1);
});

test.each([0, 1])('a conversation that began with the line keeps it after %d answers', async (answers) => {
  const run = jest.fn(() => 'found');
  const agent = wrapClerk('a', { tools: { find: { description: 'Finds', input: z.object({}), run } } });
  const script = answers === 0 ? inOrder(DOWN) : inOrder(calling('find', {}), DOWN);
  await expect(withKeysByRequest(() => step.run(agent, script, NAMED))).rejects.toMatchObject({
    type: 'ModelUnavailable',
  });
  await step.run(agent, inOrder(), NAMED);
  expect(listPrompts()).toEqual(['Your part of it: \n\nInput:\na']);
  expect(run).toHaveBeenCalledTimes(answers);
});
