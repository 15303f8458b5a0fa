/** A shop whose first carrier fails, and is replaced by one that asks a question. */
import { z } from 'zod';
import { ApplicationFailure, defineAgent, modelAgent } from '../../../../src';

export const world = { effects: [] as string[], isDown: false };

function undo(effect: string): void {
  if (world.isDown) throw ApplicationFailure.nonRetryable('The service is down');
  world.effects.push(effect);
}

function failAfter(effect: string): never {
  world.effects.push(effect);
  throw ApplicationFailure.nonRetryable('The connection was reset');
}

const base = { description: 'For tests', input: z.object({}), trusted: true };
const carrier = { ...base, output: z.string(), skills: ['ship'] };
const north = defineAgent({
  ...carrier,
  name: 'north',
  act: () => failAfter('north'),
  compensate: () => undo('undo north'),
});
const south = defineAgent({
  ...carrier,
  name: 'south',
  async act(_input, { ask }) {
    await ask({ name: 'address', question: 'Which address?' });
    world.effects.push('south');
    return 'Shipped';
  },
  compensate: () => undo('undo south'),
});
const tools = {
  reserve: {
    ...base,
    run: () =>
      world.effects.includes('reserve') ? world.effects.push('reserve again') : failAfter('reserve'),
    compensate: () => undo('release'),
  },
  pay: { ...base, approval: true, run: () => world.effects.push('pay') },
};
const model = 'openai/gpt-6-luna';
const packer = modelAgent({ ...base, name: 'packer', instructions: 'I am packer.', model, tools });
const shop = modelAgent({
  name: 'shop',
  description: 'For tests',
  instructions: 'I am shop.',
  model,
  agents: [north, packer],
  tools,
});

export const SHOP = [shop, south];
