// Two brokers race for a truck. The first reservation wins, and the other broker is stopped and undone.
import { setTimeout } from 'node:timers/promises';
import { defineAgent, defineTask, defineTeam } from 'cadre';
import { z } from 'zod';

/** Replaces the brokers' services. The keys are idempotency keys. */
export const trucks = new Map<string, string>();

const load = z.object({ to: z.string() });

const broker = (name: string, delay: number) =>
  defineAgent({
    name,
    description: 'Reserves a truck',
    input: load,
    output: z.string(),
    async act({ to }, { idempotencyKey, signal }) {
      trucks.set(idempotencyKey, `${name}: ${to}`);
      // The broker needs this time to confirm.
      await setTimeout(delay, undefined, { signal });
      return name;
    },
    compensate: ({ action }) => void trucks.delete(action),
  });

const brokers = [broker('swift', 100), broker('steady', 600_000)];

export const ship = defineTask({
  name: 'ship',
  description: 'Ships with the broker that confirms first',
  input: load,
  async run(input, { call, sleep }) {
    const losers = new AbortController();
    const winner = await Promise.any(brokers.map((one) => call(one, input, { signal: losers.signal })));
    // Without this line, the loser would keep its truck until `run` returns.
    losers.abort();
    await sleep('5 seconds');
    return `The truck of ${winner} is on its way`;
  },
});

export default defineTeam({ agents: brokers, tasks: [ship] });
