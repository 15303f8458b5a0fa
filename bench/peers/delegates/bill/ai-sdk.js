import { serveTasks } from '../../../delegates/serve.js';
import { tools } from '../../../delegates/tools.js';
import { createModel } from './models.js';
import { runAgent, runWorkload } from './workloads.js';

const peer = {
  createModel,
  callTool: (name, input) => tools[name](input),
  callAgent: (request) => runAgent(peer, request),
};

serveTasks((_id, job) => runWorkload(peer, job));
