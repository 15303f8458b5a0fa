// A hub hands the conversation to three specialists in turn. Each one books, and hands it back.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

/** Replaces a booking service. The keys are idempotency keys. */
export const reservations = new Map<string, string>();

const specialist = (name: string) =>
  modelAgent({
    name,
    description: `Books a ${name}`,
    instructions: `Book the ${name}, then transfer to the hub.`,
    tools: {
      book: {
        description: `Books a ${name}`,
        input: z.object({ city: z.string() }),
        trusted: true,
        run({ city }, { idempotencyKey }) {
          reservations.set(idempotencyKey, `${name}: ${city}`);
          return `Booked a ${name}`;
        },
        compensate: ({ action }) => void reservations.delete(action),
      },
    },
    calls: { book: 1 },
    handoffs: ['hub'],
  });

const hub = modelAgent({
  name: 'hub',
  description: 'Organises a trip',
  instructions: 'Transfer to the specialist for a missing booking. If none is missing, summarise the trip.',
  handoffs: [specialist('flight'), specialist('hotel'), specialist('car')],
});

export const trip = defineTask({
  name: 'trip',
  description: 'Books a trip',
  input: z.object({ wish: z.string() }),
  run: ({ wish }, { call }) => call(hub, wish),
});

export default defineTeam({ agents: [hub], tasks: [trip] });
