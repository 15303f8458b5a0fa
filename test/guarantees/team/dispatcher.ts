import { modelAgent } from 'cadre';
import { errand } from './tasks';

/** The agent of the threads with background jobs. It has the default retries. */
export const dispatcher = modelAgent({
  name: 'dispatcher',
  description: 'Starts background jobs',
  model: 'openai/scripted',
  instructions: 'Start a job if the message has steps.',
  maxOutputTokens: 100,
  // All cells share the model's breaker, so it must stay closed.
  policy: { breaker: { minimumCalls: 1_000_000 } },
  agents: [{ agent: errand, background: true }],
});
