// The team of the tests of step limits. Importing it starts a scripted model for the test file.
import { z } from 'zod';
import { type AnyAgent, defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import { modelAgent } from '../../../src/models/model-agent';
import { type CallTaskOptions, callTask } from '../../../src/testing/call-task';
import type { Script, ScriptedReply } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../scripted';
import { resultsIn } from './attempts';
import { acceptCutOff } from '../../support/accept-cut-off';

export const model = modelOfFile();
export const MODEL_CALLS_MAXIMUM = 980;
export const NO_ROOM = expect.stringContaining('did not run, because the task has no room for more steps');
export const effects = { refunded: [] as number[], undone: 0 };
beforeEach(() => {
  effects.refunded = [];
  effects.undone = 0;
  model.calls.length = 0;
});

export const refund = {
  description: 'Refunds an order',
  input: z.object({ order: z.number() }),
  trusted: true,
  onFailure: 'return' as const,
  run: ({ order }: { order: number }) => (effects.refunded.push(order), 'refunded'),
  compensate: () => void (effects.undone += 1),
};
const echo = defineAgent({
  name: 'echo',
  description: 'Returns its order',
  input: refund.input,
  output: z.number(),
  trusted: true,
  act: ({ order }) => order,
});
export const makeClerk = (more: object = {}): AnyAgent =>
  modelAgent({
    name: 'clerk',
    description: 'Refunds',
    model: 'openai/gpt-6-luna',
    instructions: 'Work.',
    maxSteps: 2000,
    tools: { refund },
    check: acceptCutOff,
    ...more,
  });
export const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
export const readResults = (): string[] => resultsIn(model.calls.at(-1)?.request);

/** Returns a script that calls a tool for as long as it has tools. */
export function keepCalling(name: string, perAnswer: number): Script {
  return ({ tools, turn }): ScriptedReply => {
    const toolCalls = range(perAnswer).map((at) => ({ name, input: { order: (turn - 1) * perAnswer + at } }));
    return tools.length === 0 ? 'partly done' : { kind: 'answer', toolCalls };
  };
}

/** Returns a team whose task runs `agents` in parallel, with `room` steps left for them, and then makes one more call. */
export function makeTeam(agents: AnyAgent[], room?: number, longCalls = 0) {
  const work = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    async run(_input, { call, sleep }) {
      const waits = room === undefined ? 0 : MODEL_CALLS_MAXIMUM - agents.length - room;
      await Promise.all(range(waits).map(() => sleep(1)));
      await Promise.all(
        range(longCalls).map((order) => call(echo, { order }, { instruction: '€'.repeat(2000) })),
      );
      const answers = await Promise.all(agents.map((agent) => call(agent, 'go')));
      await call(echo, { order: 0 });
      return answers;
    },
  });
  return defineTeam({ agents: [...new Set(agents), echo], tasks: [work] });
}

export async function run(
  config: ReturnType<typeof makeTeam>,
  script: Script,
  options: CallTaskOptions = {},
): Promise<unknown> {
  model.becomes(script);
  const result: unknown = await callTask('work', null, { config, full: true, ...options });
  expect(effects.undone).toBe(0);
  return result;
}
