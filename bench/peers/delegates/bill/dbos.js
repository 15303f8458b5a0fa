/** Each delegate, turn and row is a workflow. */
import { DBOS } from '@dbos-inc/dbos-sdk';
import { durableCalls } from '@dbos-inc/vercel-ai';
import { wrapLanguageModel } from 'ai';
import { serveTasks } from '../../../delegates/serve.js';
import { callTool, launch } from '../dbos-runtime.js';
import { createModel } from './models.js';
import { runAgent, runWorkload } from './workloads.js';

const peer = {
  createModel: (provider) => wrapLanguageModel({ model: createModel(provider), middleware: durableCalls() }),
  callTool,
  callAgent: DBOS.registerWorkflow((request) => runAgent(peer, request), { name: 'agent' }),
};

await launch();

serveTasks((_id, job) => runWorkload(peer, job));
