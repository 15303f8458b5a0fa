// A model must call each of three specialists once. If one fails, the bookings of the others are undone.
import { ApplicationFailure, defineAgent, defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

/** Replaces a booking service. The keys are idempotency keys. */
export const bookings = new Map<string, string>();

const specialist = (name: string) =>
  defineAgent({
    name,
    description: `Books a ${name}`,
    input: z.object({ city: z.string() }),
    output: z.string(),
    act({ city }, { idempotencyKey }) {
      if (name === 'car' && city === 'Venice') throw ApplicationFailure.nonRetryable('Venice has no cars');
      bookings.set(idempotencyKey, `${name}: ${city}`);
      return 'booked';
    },
    compensate: ({ action }) => void bookings.delete(action),
  });

const lead = modelAgent({
  name: 'lead',
  description: 'Organises a trip',
  instructions: 'Book a flight, a hotel and a car, then summarise the trip.',
  agents: [specialist('flight'), specialist('hotel'), specialist('car')],
  calls: { flight: 1, hotel: 1, car: 1 },
});

export const trip = defineTask({
  name: 'trip',
  description: 'Books a whole trip, or nothing',
  input: z.object({ wish: z.string() }),
  run: ({ wish }, { call }) => call(lead, wish),
});

export default defineTeam({ agents: [lead], tasks: [trip] });
