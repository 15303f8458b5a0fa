// The limits that end a model's loop, with the default `maxSteps`.
import { z } from 'zod';
import { type AnyAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { callTask } from '../../../src/testing/call-task';
import type { ScriptedReply } from '../../../src/testing/scripted-model';
import { acceptCutOff } from '../../support/accept-cut-off';
import { modelOfFile } from '../scripted';
import { calling } from './attempts';

const model = modelOfFile();
const input = z.object({ order: z.number() });
const tool = { description: 'A tool', input, trusted: true, run: () => 'running' };
const tools = {
  look: { ...tool, effect: 'read' },
  pay: tool,
} as const;

function makeClerk(options: object = {}): AnyAgent {
  const common = { name: 'clerk', description: 'Works', model: 'openai/gpt-6-luna', instructions: 'Work.' };
  return modelAgent({ ...common, tools, check: acceptCutOff, ...options });
}

/** The model gives `reply` for as long as it has tools. Returns the number of its calls, and the last instructions. */
async function runLoop(
  clerk: AnyAgent,
  reply: (turn: number) => ScriptedReply,
): Promise<{ readonly calls: number; readonly system: string | undefined }> {
  model.calls.length = 0;
  model.becomes((request) => (request.tools.length === 0 ? 'I had to stop.' : reply(request.turn)));
  const work = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    run: (_input, { call }) => call(clerk, 'Go.'),
  });
  await callTask('work', null, { config: defineTeam({ agents: [clerk], tasks: [work] }) });
  return { calls: model.calls.length, system: model.calls.at(-1)?.request.system };
}

test('a step makes 100 model calls by default', async () => {
  expect(await runLoop(makeClerk(), (order) => calling('look', { order }))).toEqual({
    calls: 100,
    system: expect.stringContaining('`maxSteps`'),
  });
});

describe('the loop ends after five answers without a call that ran', () => {
  const payEach = (turn: number) => calling('pay', { order: turn });
  const payAll: ScriptedReply = {
    kind: 'answer',
    toolCalls: [1, 2].map((order) => ({ name: 'pay', input: { order } })),
  };

  test.each([
    ['calls beyond `max`', { calls: { pay: { max: 1 } } }, payEach, 7],
    ['invalid inputs', {}, (turn: number) => calling('look', { order: `${turn}` }), 6],
    ['unknown tools', { tools: { look: tools.look } }, (turn: number) => calling(`find${turn}`, {}), 6],
    [
      'a reused call among refused ones',
      {},
      (turn: number) => [payAll, calling('pay', { order: 2 })][turn - 1] ?? calling('look', { turn }),
      7,
    ],
  ])('%s', async (_title, options, reply, calls) => {
    const tolerant = { tools: { ...tools, pay: { ...tool, onFailure: 'return' } }, ...options };
    expect(await runLoop(makeClerk(tolerant), reply)).toEqual({
      calls,
      system: expect.stringContaining('was refused or repeated'),
    });
  });

  test('a call that runs starts the count again', async () => {
    const reply = (turn: number) => calling('look', { order: turn % 5 === 0 ? turn : `${turn}` });
    expect(await runLoop(makeClerk({ maxSteps: 12 }), reply)).toMatchObject({ calls: 12 });
  });

  test('errors of the tool itself do not count', async () => {
    const look = { ...tools.look, run: () => Promise.reject(new Error('Not found')) };
    const clerk = makeClerk({ maxSteps: 8, tools: { look } });
    expect(await runLoop(clerk, (order) => calling('look', { order }))).toMatchObject({ calls: 8 });
  });
});
