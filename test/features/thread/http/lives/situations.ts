/** The situations without which a rule has nothing to judge. A life skips impossible steps, so its steps prove none. */
export const SITUATIONS = [
  'Stop during a model call with a budget',
  'wait for a budget',
  'wait for a provider',
  'dismissed turn with an effect',
  'erasure at an abandoned approval',
  "tenant's memory without a chat",
  'answer after a Stop whose compensation has failed',
  'picture after a model switch',
  'browser call with the id of an earlier turn',
] as const;

export type Situation = (typeof SITUATIONS)[number];
