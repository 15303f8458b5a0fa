import { tmpdir } from 'node:os';
import type { AgentContext } from '../../src/activities/agent-context';
import { Learning, NO_KNOWLEDGE } from '../../src/activities/crdt/learning';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import type { Decision } from '../../src/core/event-log/decision';
import { NO_MODELS } from '../../src/activities/attempt/attempt-models';
import { refuseCall } from '../../src/activities/delegation/agent-calls';
import { scopeFields } from '../../src/core/task/task-scope';

/** {@link AgentContext} that stores the agent's decisions. */
export interface FakeAgentContext extends AgentContext {
  readonly decisions: Decision[];
}

/** Returns a context to call an agent's `act` without a worker. */
export function fakeAgentContext(overrides: Partial<AgentContext> = {}): FakeAgentContext {
  const decisions: Decision[] = [];
  const ignore = (): void => undefined;
  return {
    goal: 'a goal',
    ...scopeFields({}),
    instruction: 'an instruction',
    inputFrom: [],
    call: refuseCall,
    ...NO_MODELS,
    step: 'step',
    task: 'task',
    parent: { task: 'task', lines: [] },
    signal: new AbortController().signal,
    idempotencyKey: 'task/step/act',
    term: 0,
    attempt: 1,
    resolutions: 0,
    lastCheckpoint: undefined,
    checkpoint: ignore,
    heartbeat: ignore,
    stream: ignore,
    once: async (_name, run) => run(),
    calls: { run: (call) => call.run() },
    ask: () => Promise.reject(new Error('nobody answers here')),
    decide: (decision) => void decisions.push(decision),
    knowledge: new Learning(NO_KNOWLEDGE).knowledge,
    artifacts: new FileArtifactStore(tmpdir()),
    log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    ...overrides,
    decisions,
  };
}
