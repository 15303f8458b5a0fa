import { modelAgent } from 'cadre';
import { errand } from './tasks';
import { MODEL_POLICY } from './model-policy';

/** The agent of the threads with background jobs. It has the default retries. */
export const dispatcher = modelAgent({
  name: 'dispatcher',
  description: 'Starts background jobs',
  model: 'openai/scripted',
  instructions: 'Start a job if the message has steps.',
  maxOutputTokens: 100,
  policy: MODEL_POLICY,
  agents: [{ agent: errand, background: true }],
});
