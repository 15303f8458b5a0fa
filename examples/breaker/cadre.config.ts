// A service is down, so its circuit breaker opens and a fallback takes over. See docs/guides/breakers.md.
import { defineAgent, defineTask, defineTeam } from 'cadre';
import { z } from 'zod';

async function fetchRate(currency: string): Promise<string> {
  throw Object.assign(new Error(`No rate for ${currency}: the service is down`), { status: 503 });
}

const savedRate = defineAgent({
  name: 'saved-rate',
  description: "Returns yesterday's exchange rate",
  input: z.string(),
  output: z.string(),
  act: (currency) => `1 ${currency} was $1.08 yesterday`,
});

const liveRate = defineAgent({
  name: 'live-rate',
  description: 'Returns the current exchange rate',
  input: z.string(),
  output: z.string(),
  policy: {
    breaker: { key: 'rates', minimumCalls: 2, cooldown: '10 minutes' },
    onOpen: { fallback: savedRate },
  },
  act: (currency) => fetchRate(currency),
});

export const quote = defineTask({
  name: 'quote',
  description: 'Quotes an exchange rate',
  input: z.object({ currency: z.string() }),
  run: ({ currency }, { call }) => call(liveRate, currency),
});

export default defineTeam({ cadre: 'bank', agents: [liveRate, savedRate], tasks: [quote] });
