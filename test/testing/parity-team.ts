/** A team that leaves something for each method of the client to find. */
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { type AgentContext, defineAgent, defineTask, defineTeam, modelAgent } from '../../src';
import { ScriptedModel } from '../../src/testing';

const text = (name: string) => ({ name, description: name, input: z.string(), output: z.string() });
const task = (name: string) => ({ name, description: name, input: z.object({}) });

function note(name: string, given: string, { knowledge }: AgentContext): string {
  knowledge.set(name).add(given);
  return given;
}

const research = defineAgent({
  ...text('research'),
  act(given, context) {
    context.decide({ type: 'chosen', rationale: 'It was the only one' });
    return note('research', given, context);
  },
});
const analysis = defineAgent({
  ...text('analysis'),
  act: (given, context) => note('analysis', given, context),
});
const book = defineAgent({ ...text('book'), act: (given) => given, compensate: () => undefined });
const search = defineAgent({
  ...text('search'),
  policy: { breaker: { minimumCalls: 2, cooldown: '7 days' }, onOpen: 'fail' },
  act() {
    throw Object.assign(new Error('The search is down'), { status: 503 });
  },
});
const broken = defineAgent({
  ...text('broken'),
  act() {
    throw ApplicationFailure.nonRetryable('Broken');
  },
});
const model = ScriptedModel.imitate('openai/gpt-6-luna', () => 'Hello.');
const desk = modelAgent({
  name: 'desk',
  description: 'Answers',
  instructions: 'Help.',
  model,
  memory: { per: 'user' },
});
const writer = modelAgent({ name: 'writer', description: 'Writes', instructions: 'Write.', model });

export const TEAM = defineTeam({
  leadership: 'elected',
  lease: '1.5 s',
  budget: { tokens: 1_000_000 },
  agents: [research, analysis, book, search, broken, desk, writer],
  tasks: [
    defineTask({
      ...task('report'),
      run: async (_input, { call }) => call(analysis, await call(research, 'tides')),
    }),
    defineTask({ ...task('write'), run: (_input, { call }) => call(writer, 'Tides') }),
    defineTask({ ...task('trip'), run: (_input, { call }) => call(book, 'Oslo') }),
    defineTask({ ...task('lookup'), run: (_input, { call }) => call(search, 'tides') }),
    defineTask({ ...task('gated'), run: (_input, { call }) => call(book, 'Rome', { approval: {} }) }),
    defineTask({ ...task('listen'), run: (_input, { receive }) => receive('go') }),
    defineTask({ ...task('parks'), run: (_input, { call }) => call(broken, 'Go', { kind: 'retryable' }) }),
    defineTask({ ...task('daily'), schedule: { cron: '0 9 * * *', input: {} }, run: () => 'done' }),
  ],
});
