// The decision about extra attempts, from a task's state to the worker's answer.
import { deferForOutage, getsExtraAttempts } from '../../src/activities/attempt/extra-attempts';
import { agentsByName } from '../../src/activities/definition/agents-by-name';
import type { AnyAgent } from '../../src/activities/define-agent';
import { policiesOf } from '../../src/activities/saga/pin';
import type { AgentPolicy } from '../../src/activities/definition/agent-policy';
import { describeFailureHandling } from '../../src/core/engine/failure-handling';
import { CadreError } from '../../src/core/errors/failures';
import type { TaskState } from '../../src/core/event-log/state';
import type { AgentStep } from '../../src/core/task/plan';
import { modelAgent } from '../../src/models/model-agent';
import { modelFailure } from '../../src/models/call/model-failure';
import { agent } from '../support/agents';

const TURN = `turn-${'a'.repeat(32)}`;
const CALL = { by: 'lead', key: 'key', after: 0 };

function writer(policy: AgentPolicy = {}, skills: string[] = [], name = 'writer'): AnyAgent {
  return modelAgent({ name, description: name, instructions: 'Write.', model: 'openai/any', policy, skills });
}

interface Case {
  /** The first one runs the step. */
  readonly agents?: readonly AnyAgent[];
  readonly step?: Partial<AgentStep>;
  /** Fields of the step `lead`. */
  readonly caller?: Partial<AgentStep>;
  readonly state?: Partial<TaskState>;
  readonly task?: string;
  readonly until?: number;
  readonly reassigns?: false;
  readonly isTestHelper?: true;
  readonly lacksHandling?: true;
}

function decide(given: Case): boolean {
  const listed = [...(given.agents ?? [writer()]), agent('lead', () => null)];
  const agents = agentsByName(listed);
  const step: AgentStep = { id: 'write', agent: 'writer', instruction: '', ...given.step };
  const caller: AgentStep = { id: 'lead', agent: 'lead', instruction: '', ...given.caller };
  const state = {
    phase: { kind: 'running' },
    plan: { steps: [caller, step] },
    policies: policiesOf([...agents.keys()], agents),
    steps: { write: { kind: 'scheduled' } },
    calls: { callers: {} },
    ...given.state,
  } as TaskState;
  const failureHandling = describeFailureHandling(state, step, given.reassigns ?? true);
  return getsExtraAttempts(
    {
      agent: agents.get('writer') as AnyAgent,
      task: given.task ?? 'task',
      envelope: given.until === undefined ? {} : { budget: { lines: [], until: given.until } },
      handling: given.lacksHandling ? undefined : failureHandling,
    },
    { agents, grantsExtraAttempts: !given.isTestHelper },
  );
}

const peers = [writer({}, ['write']), writer({}, ['write'], 'peer')];

test.each<[string, boolean, Case]>([
  ['a step of a plan', true, {}],
  ['a delegate', true, { step: { call: CALL } }],
  ['a row of a map', true, { state: { mapped: { by: 'task' } } }],
  ['an agent with another limit', true, { agents: [writer({ startToClose: '1 minute' })] }],
  ['an agent whose skill no other agent has', true, { agents: [writer({}, ['write'])] }],
  ['an agent with a peer, in a saga', true, { agents: peers, reassigns: false }],
  ['a pivot with a peer', true, { agents: peers, step: { kind: 'pivot' } }],
  ['an agent whose peer needs an approval', true, { agents: peers, state: { gatedAgents: ['peer'] } }],
  ['a code agent', false, { agents: [agent('writer', () => null)] }],
  ['a test helper', false, { isTestHelper: true }],
  ['an agent with `maximumAttempts`', false, { agents: [writer({ retry: { maximumAttempts: 5 } })] }],
  ['an agent with `initialInterval`', false, { agents: [writer({ retry: { initialInterval: 10 } })] }],
  ['a step with `retry`', false, { step: { policy: { retry: { initialInterval: 10 } } } }],
  ['an agent with a peer', false, { agents: peers }],
  ['a team with an assigner', false, { agents: [writer(), agent('assigner', () => null)] }],
  ['an agent with a fallback', false, { agents: [writer({ onOpen: { fallback: 'lead' } })] }],
  ["an agent with `onOpen: 'fail'`", false, { agents: [writer({ onOpen: 'fail' })] }],
  ["a delegate with `onFailure: 'return'`", false, { step: { call: { ...CALL, returnsFailure: true } } }],
  [
    'a handoff of such a delegate',
    false,
    { step: { call: CALL }, caller: { call: { ...CALL, by: 'run', returnsFailure: true } } },
  ],
  ['a ballot, an undo or a request of 0.6.0', false, { lacksHandling: true }],
  ['a step of a chat turn', false, { task: TURN }],
  ["a row of a turn's map", false, { state: { mapped: { by: TURN } } }],
  ['an agent with `scheduleToClose`', false, { agents: [writer({ scheduleToClose: '1 hour' })] }],
  ['a step with `scheduleToClose`', false, { step: { policy: { scheduleToClose: 1000 } } }],
  [
    'a delegate of such a step',
    false,
    { step: { call: CALL }, caller: { policy: { scheduleToClose: 1000 } } },
  ],
  ['a task with `wallTime`', false, { until: 1 }],
])('extra attempts for %s: %s', (_what, expected, given) => {
  expect(decide(given)).toBe(expected);
});

const answered = (statusCode: number): unknown => modelFailure({ statusCode, message: 'No' }, 'openai/any');

test.each<[string, number, unknown, number | undefined]>([
  ['a 503', 4, answered(503), undefined],
  ['a 503', 5, answered(503), 30_000],
  ['a 503', 6, answered(503), 60_000],
  ['a 503', 7, answered(503), 120_000],
  ['a 503', 8, answered(503), undefined],
  ['a lost connection', 5, modelFailure(new Error('fetch failed'), 'openai/any'), 30_000],
  ['a list of tools', 5, new CadreError('ToolsUnavailable', 'No', { details: { server: 'docs' } }), 30_000],
  ['a call of an MCP tool', 5, new CadreError('ToolsUnavailable', 'No'), undefined],
  ['a 429', 5, answered(429), undefined],
  ['a 400', 5, answered(400), undefined],
  ['another error', 5, new Error('No'), undefined],
])('the pause after %s in attempt %i', (_what, number, error, retryAfter) => {
  const pause = deferForOutage(error, number, { attemptsUsed: number - 1 });
  expect(pause?.details).toEqual(retryAfter && expect.objectContaining({ retryAfter, attemptsUsed: number }));
});
