/** A whole workload runs in one workflow. */
import { temporalProvider } from '@temporalio/ai-sdk/workflow';
import { proxyActivities } from '@temporalio/workflow';
import { runAgent, runWorkload } from './workloads.js';

const tools = proxyActivities({ startToCloseTimeout: '1 minute' });

const peer = {
  createModel: (provider) => temporalProvider.languageModel(provider),
  callTool: (name, input) => tools[name](input),
  callAgent: (request) => runAgent(peer, request),
};

export function workload(job) {
  return runWorkload(peer, job);
}
