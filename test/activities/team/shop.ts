import { z } from 'zod';
import { defineTask, modelAgent } from '../../../src';
import { ScriptedModel } from '../../../src/testing';

export const refunds: unknown[] = [];

/** Reads an order and refunds it, then repeats the last result. A message with "again" only refunds. */
const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
  const start = messages.findLastIndex(({ role }) => role === 'user');
  const done = messages.slice(start).filter(({ role }) => role === 'tool');
  const name = (messages[start]?.text.includes('again') ? ['refund'] : ['order', 'refund'])[done.length];
  return name ? { kind: 'answer', toolCalls: [{ name, input: { id: 7 } }] } : `Said: ${done.at(-1)?.text}`;
});

/** `order`, `refund`: further fields of these tools. */
export function makeSupport({ order = {}, refund = {}, name = 'support' } = {}) {
  const input = z.object({ id: z.number() });
  return modelAgent({
    name,
    description: 'Refunds orders',
    model,
    instructions: 'Help.',
    tools: {
      order: { description: 'Reads', input, effect: 'read', run: () => 'a lamp', ...order },
      refund: { description: 'Pays', input, run: ({ id }) => (refunds.push(id), 'refunded'), ...refund },
    },
  });
}

export function makeComplaint(support: ReturnType<typeof makeSupport>) {
  return defineTask({
    name: 'complaint',
    description: 'Handles a complaint',
    input: z.object({}),
    run: (_input, { call }) => call(support, 'The lamp is broken'),
  });
}

export const QUESTION =
  'May the tool refund run with this input? The model has read the result of the tool order, which is not trusted. If refund changes nothing, set `effect: \'read\'` on it. If you wrote the tool order and it returns only your own data, set `trusted: true` on it. The answer "always" allows the tool refund with any input, for the rest of this step.';
