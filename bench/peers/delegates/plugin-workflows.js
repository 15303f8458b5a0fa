/** The loops run in one workflow. The plugin makes each model call an activity, and each tool is one too. */
import { TemporalProvider } from '@temporalio/ai-sdk/workflow';
import { proxyActivities } from '@temporalio/workflow';
import { runDelegate, runSupervisor } from './agents.js';

const tools = proxyActivities({ startToCloseTimeout: '1 minute' });
const callTool = (name, input) => tools[name](input);

/** With the default of 10 minutes, a call of a killed worker would wait that long. */
const provider = new TemporalProvider({ languageModel: { startToCloseTimeout: '15 seconds' } });

export function trip(prompt) {
  const model = provider.languageModel('team');
  return runSupervisor(model, prompt, (input) => runDelegate(model, input, callTool));
}
