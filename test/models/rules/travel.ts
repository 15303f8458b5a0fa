// A travel team whose models follow lists of moves, and the world that it changes.
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import type { AgentContext } from '../../../src/activities/agent-context';
import { type AnyAgent, defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { modelAgent } from '../../../src/models/model-agent';
import type { ScriptedReply } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../scripted';

/** The effects by their idempotency keys. `begun` also has those that were undone. */
export const world = { begun: new Map<string, string>(), standing: new Map<string, string>() };
export const begun = () => [...world.begun.values()].toSorted();
export const standing = () => [...world.standing.values()].toSorted();
export const resetWorld = () => Object.values(world).forEach((effects) => effects.clear());

const input = z.object({ to: z.string() });
const common = { description: 'Acts', input, trusted: true };
const write =
  (name: string) =>
  ({ to }: { to: string }, { idempotencyKey }: Pick<AgentContext, 'idempotencyKey'>) => {
    world.begun.set(idempotencyKey, name);
    world.standing.set(idempotencyKey, name);
    if (to === 'lost') throw new Error('The reply was lost');
    return `${name} confirmed`;
  };
const compensate = ({ action }: { action: string }) => void world.standing.delete(action);

export const tools = {
  search: {
    ...common,
    effect: 'read' as const,
    run: ({ to }: { to: string }) => (to === 'lost' ? Promise.reject(new Error('Not found')) : 'found'),
  },
  crash: {
    ...common,
    effect: 'read' as const,
    run: () => Promise.reject(ApplicationFailure.nonRetryable('Broken')),
  },
  mail: { ...common, run: write('mail') },
  seat: { ...common, run: write('seat'), compensate },
  pay: { ...common, run: write('pay'), approval: true },
  tip: { ...common, run: write('tip'), approval: true },
};
export const hotel = defineAgent({
  ...common,
  name: 'hotel',
  output: z.string(),
  act: write('hotel'),
  compensate,
});
export const visa = defineAgent({ ...common, name: 'visa', output: z.string(), act: write('visa') });

export const makeAgent = (name: string, more: object = {}) =>
  modelAgent({
    name,
    description: name,
    instructions: name,
    model: 'openai/gpt-6-luna',
    trusted: true,
    tools,
    agents: [{ agent: hotel, onFailure: 'return' }, visa],
    ...more,
  });

export const makeTask = (agent: AnyAgent) =>
  defineTask({
    name: `run-${agent.name}`,
    description: 'Travels',
    input: z.object({}),
    run: (_input, { call }) => call(agent, 'Go.'),
  });

/** `seat mail:Oslo` is an answer with two parallel calls. */
export type Move = string | ScriptedReply;
export const EARLY: ScriptedReply = { kind: 'answer', text: 'It is all booked.' };

export function useMoves() {
  const model = modelOfFile();
  beforeEach(resetWorld);
  const requests = () => model.calls.map(({ request }) => request);
  return {
    requests,
    recoveryChecks: () => model.recoveryChecks.map(({ request }) => JSON.stringify(request.messages)),
    /** The texts in the last request. */
    read: () =>
      requests()
        .at(-1)
        ?.messages.map(({ text }) => text)
        .join('\n'),
    /** Each model makes its moves, and then answers. `byTurn`: a repeated request gets the same move. */
    script(moves: Record<string, Move[]>, { byTurn = false } = {}) {
      model.calls.length = 0;
      model.recoveryChecks.length = 0;
      model.becomes(({ system, turn }) => {
        const own = moves[system.split('\n')[0] ?? ''];
        const move = byTurn ? own?.[turn - 1] : own?.shift();
        if (typeof move !== 'string') return move ?? 'Done.';
        const toolCalls = move.split(' ').map((call) => {
          const [name = '', to = 'Rome'] = call.split(':');
          return { name, input: to === 'invalid' ? {} : { to, input: to } };
        });
        return { kind: 'answer', toolCalls };
      });
    },
  };
}
