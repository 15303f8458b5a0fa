// A model hands the conversation to a specialist, which can ask the customer and gives the answer.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

/** Replaces a booking service. */
export const seats = new Map<string, string>();

const seating = modelAgent({
  name: 'seating',
  description: 'Changes seats',
  instructions: 'Change the seat. Ask the customer for missing details.',
  tools: {
    askCustomer: {
      description: 'Asks the customer a question',
      input: z.object({ question: z.string() }),
      effect: 'read',
      trusted: true, // The customer may instruct this agent.
      run: ({ question }, { ask }) => ask({ name: 'customer', question }),
    },
    changeSeat: {
      description: 'Changes the seat of a booking',
      input: z.object({ booking: z.string(), seat: z.string() }),
      run({ booking, seat }) {
        seats.set(booking, seat);
        return 'changed';
      },
    },
  },
});

const baggage = modelAgent({
  name: 'baggage',
  description: 'Answers questions about baggage',
  instructions: 'Answer the question. One bag of up to 23 kg is free.',
});

const triage = modelAgent({
  name: 'triage',
  description: 'Finds the right specialist',
  instructions: 'Hand the customer to the right specialist.',
  handoffs: [seating, baggage],
});

export const support = defineTask({
  name: 'support',
  description: 'Helps a customer of an airline',
  input: z.object({ text: z.string() }),
  run: ({ text }, { call }) => call(triage, text),
});

export default defineTeam({ agents: [triage], tasks: [support] });
