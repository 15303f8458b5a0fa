/** DBOS with its middleware for the AI SDK. Parallel model calls need a child workflow each. */
import { DBOS } from '@dbos-inc/dbos-sdk';
import { durableCalls } from '@dbos-inc/vercel-ai';
import { wrapLanguageModel } from 'ai';
import { serveTasks } from '../../delegates/serve.js';
import { runDelegate, runSupervisor } from './agents.js';
import { callTool, launch } from './dbos-runtime.js';
import { provider } from './provider.js';

const model = wrapLanguageModel({ model: provider('team'), middleware: durableCalls() });

const delegate = DBOS.registerWorkflow((input) => runDelegate(model, input, callTool), { name: 'delegate' });
const trip = DBOS.registerWorkflow((prompt) => runSupervisor(model, prompt, delegate), { name: 'trip' });

await launch();

serveTasks(async (id) => {
  const handle = await DBOS.startWorkflow(trip, { workflowID: id })(id);
  return handle.getResult();
});
