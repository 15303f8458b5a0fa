// Starts tasks of a configuration by name, on the time-skipping server.
import { join } from 'node:path';
import { z } from 'zod';
import { defineAgent, defineTask, step } from '../../src/index';
import { TestCadre } from '../../src/testing';
import { agent } from '../support/agents';
import { longEnough } from './task-workflows';

const researcher = defineAgent({
  name: 'researcher',
  description: 'Finds facts',
  input: z.object({ topic: z.string() }),
  output: z.object({ facts: z.array(z.string()) }),
  act: ({ topic }) => ({ facts: [`${topic} come`, `${topic} go`] }),
});
const writer = defineAgent({
  name: 'writer',
  description: 'Writes a text',
  input: z.object({ facts: z.array(z.string()) }),
  output: z.string(),
  act: ({ facts }) => facts.join(' '),
});

const article = defineTask({
  name: 'article',
  description: 'Writes an article',
  input: z.object({ topic: z.string().min(1), opening: z.string().default('Indeed:') }),
  plan({ topic, opening }) {
    const found = step(researcher, { topic });
    const draft = step(writer, { facts: [opening, found.output.facts[0] as never] });
    // No step needs its output, but the task waits for it.
    step(researcher, { topic: 'unused' });
    return draft;
  },
});
const long = defineTask({
  name: 'long',
  description: 'Writes a long text',
  input: z.object({ letters: z.number() }),
  workflow: longEnough,
});

let cadre: TestCadre;

beforeAll(async () => {
  cadre = await TestCadre.create({
    // An aggregator makes the result only for tasks that start with a goal.
    agents: [researcher, writer, agent('aggregator', () => 'aggregated')],
    tasks: [article, long],
    workflowsPath: join(__dirname, 'task-workflows.ts'),
  });
});

afterAll(() => cadre.close());

test('a task started by its name returns the output of the step that its function returns', async () => {
  const task = await cadre.client.start<typeof article>('article', { topic: 'tides' });
  const text: string = await task.result();
  expect(text).toBe('Indeed: tides come');
  const { state } = await task.describe();
  expect(state).toMatchObject({ goal: 'article: topic tides', plannedBy: 'article' });
  expect(state.plan?.steps.map(({ id }) => id)).toEqual(['researcher', 'writer', 'researcher-2']);
  expect(state.steps['researcher-2']).toMatchObject({ kind: 'completed' });
  expect(await cadre.client.task(task.id).result()).toBe(text);
});

test.each([
  ['article', { topic: '' }, /The input of the task "article" does not match its schema: topic/],
  ['letter', {}, /No task is named "letter" \(tasks: article, long\)/],
  ['long', { letters: 'one' }, /The input of the task "long" does not match its schema: letters/],
])('the task %s with the input %j fails before any step', async (name, input, message) => {
  const task = await cadre.client.start(name, input);
  await expect(task.result()).rejects.toMatchObject({
    type: 'InputInvalid',
    message: expect.stringMatching(message) as string,
  });
});

test('a task that is a workflow can run agents depending on outputs, and returns its own result', async () => {
  const task = await cadre.client.startWorkflow<typeof long>('longEnough', { letters: 12 });
  const text: string = await task.result();
  expect(text).toBe(' more more more');
  expect(Object.keys((await task.describe()).state.steps)).toEqual(['write-1', 'write-2', 'write-3']);
});
