import { modelAgent } from 'cadre';
import { z } from 'zod';
import { book, cancel } from './travel-api';

export const concierge = modelAgent({
  name: 'concierge',
  description: 'Books hotels',
  instructions: 'Book a hotel in each city of the trip.',
  tools: {
    bookHotel: {
      description: 'Books a hotel in a city',
      input: z.object({ city: z.string() }),
      run: ({ city }, { idempotencyKey }) => book('hotel', city, idempotencyKey),
      compensate: ({ action }) => cancel(action), // runs if the task fails; `action` is that key
    },
  },
});
