/** The adapter of an agent without a `ToolLoopAgent`. It has no hooks, and AI SDK 6 runs its loop. */
import type { ModelMessage } from 'ai';
import { toMessages } from '../prompts/prompt';
import { needsVersion7 } from '../providers/convert-files';
import type { AgentAdapter, RunAdapter } from './agent-adapter';
import { refuseField } from './sdk-settings';

/** AI SDK 6 copies all messages of a run after each step. So the loop starts again after this many. */
const STEPS_PER_RUN = 25;

export function makePlainAdapter(agent: string): AgentAdapter {
  const run: RunAdapter = {
    wrapListeners: () => ({}),
    adaptHead: (head) => head,
    async prepareCall(options) {
      checkContent(agent, options.messages ?? toMessages(options.prompt ?? []));
      return { settings: options };
    },
    wrapTool: (_name, tool, record) => record(tool),
    prepareStep: () => Promise.resolve({}),
    hasChangedMessages: false,
    setInstructions: (system) => ({ system }) as ReturnType<RunAdapter['setInstructions']>,
    listNewMessages: (step, taken) => step.response.messages.slice(taken),
    meetsStopCondition: () => Promise.resolve(false),
    stepsBeforeStop: Infinity,
    stepsPerRun: STEPS_PER_RUN,
    close: () => Promise.resolve(),
    reportError: () => Promise.resolve(),
  };
  return { openRun: () => run, isRestart: () => false };
}

function checkContent(agent: string, messages: readonly ModelMessage[]): void {
  if (!messages.some(({ content }) => Array.isArray(content) && content.some(needsVersion7))) return;
  throw refuseField(
    agent,
    'prompt',
    'a reference to an uploaded file, and the parts `custom` and `reasoning-file`, need a ToolLoopAgent of AI SDK 7. Pass one as `agent`',
  );
}
