// The heartbeat timeout that Temporal gets for the step of a model agent, on each path to that step.
import { join } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import type { AgentPolicy } from '../../../src/activities/definition/agent-policy';
import { defineAgent } from '../../../src/activities/define-agent';
import type { RunContext } from '../../../src/activities/run/run-context';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import type { StepPolicy } from '../../../src/core/attempt/policy';
import { tsToMs } from '../../../src/core/time/sdk-time';
import { modelAgent } from '../../../src/models/model-agent';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** Time limits in ms. Only the long one leaves room for the timeout of 31 s. */
const [SHORT, LONG] = [30_000, 600_000];

const model = modelOfFile();

/** The instructions name the tool that the model calls first. */
function agent(name: string, more: object = {}, instructions = '') {
  const common = { description: name, model: 'openai/gpt-6-luna', input: z.object({}) };
  return modelAgent({ ...common, name, instructions: `Call <${instructions}>.`, ...more });
}
const withPolicy = (name: string, policy: AgentPolicy) => agent(name, { policy });
const code = { description: 'Code', input: z.object({}), output: z.string(), trusted: true };
const fail = (): never => {
  throw ApplicationFailure.nonRetryable('It is broken');
};

const writer = agent('writer', { skills: ['write'] });
const coder = defineAgent({ ...code, name: 'coder', act: () => 'Done.' });
const broken = defineAgent({ ...code, name: 'broken', act: fail, skills: ['write'] });
const critic = agent('critic');
const lead = agent('lead', { agents: [writer] }, 'writer');
const chief = agent('chief', { agents: [lead] }, 'lead');
const desk = agent('desk', { handoffs: [writer] }, 'writer');
const helper = agent('helper', { input: undefined });
const starter = agent(
  'starter',
  { input: undefined, agents: [{ agent: writer, background: true }] },
  'writer',
);
const hurried = withPolicy('hurried', { scheduleToClose: SHORT });
const brief = withPolicy('brief', { startToClose: 20_000 });
const bounded = withPolicy('bounded', { startToClose: LONG, retry: { maximumAttempts: 2 } });
const pausing = withPolicy('pausing', { scheduleToClose: 90_000, retry: { initialInterval: 60_000 } });
const restored = withPolicy('restored', { heartbeatTimeout: '15s' });
const patient = withPolicy('patient', { heartbeatTimeout: '25s' });
const owners = [hurried, brief, bounded, pausing, restored, patient];

let body: (context: RunContext) => unknown;
const common = { description: 'Tests', input: z.object({}) };
const job = defineTask({ ...common, name: 'job', run: (_input, context) => body(context) });
// A vote makes a row continue as a task.
const row = defineTask({ ...common, name: 'row', run: (_input, { call }) => call([writer, critic], {}) });

let cadre: ServerCadre;
beforeAll(async () => {
  const agents = [coder, broken, critic, chief, desk, helper, starter, ...owners];
  const team = defineTeam({ agents, tasks: [job, row] });
  const workflowsPath = join(__dirname, 'saga-workflows.ts');
  cadre = await startServerCadre(team.agents, { tasks: team.tasks, workflowsPath });
  model.becomes(({ system, turn, tools }) => {
    const wanted = /<(\w+)>/.exec(system)?.[1];
    const tool = tools.find(({ name }) => wanted !== undefined && name.includes(wanted));
    if (tool === undefined || turn > 1) return system.includes('choice') ? ballot : 'Done.';
    return { kind: 'answer', toolCalls: [{ name: tool.name, input: {} }] };
  });
});
afterAll(() => cadre.close());

const ballot = { kind: 'answer', output: { choice: 'yes' } } as const;

async function run(given: typeof body, options: object = {}): Promise<void> {
  body = given;
  await (await cadre.client.start<typeof job>('job', {}, options)).result();
}

type Callee = typeof writer;
const call = (callee: Callee | typeof coder, policy?: StepPolicy, options?: object) => () =>
  run((context) => context.call(callee as Callee, {}, policy && { policy }), options);
const vote = (timeLimit?: number) => () =>
  run((context) => context.call([writer, critic], {}, timeLimit === undefined ? {} : { timeLimit }));
const plan = (name: string, policy: StepPolicy, options?: object) => async () => {
  const steps = [{ id: 'one', agent: name, instruction: 'Write.', needs: [], input: {}, policy }];
  await (await cadre.client.start({ goal: 'Write', plan: { steps }, ...options })).result();
};
let count = 0;
const turn = (name: string, options?: object) => async () => {
  const thread = cadre.client.thread(`thread-${(count += 1)}`, { agent: name, ...options });
  await (await thread.send('Hello')).result();
};
const saga = (options?: object) => async () => {
  const start = { workflowId: `saga-${(count += 1)}`, taskQueue: 'cadre', ...options };
  await cadre.client.temporal.workflow.execute('trips', start);
};
async function batch(): Promise<void> {
  const rows = await cadre.client.batch({ id: 'rows', task: 'row', rows: [{}] });
  for await (const { kind } of rows) expect(kind).toBe('completed');
}

/** Returns the heartbeat timeouts in seconds of the agent's activities in the workflows that began after `since`. */
async function readTimeouts(name: string, since: Date): Promise<number[]> {
  const { workflow } = cadre.client.temporal;
  const timeouts = new Set<number>();
  for await (const { workflowId, runId, startTime } of workflow.list()) {
    if (startTime < since) continue;
    const { events } = await workflow.getHandle(workflowId, runId).fetchHistory();
    for (const { activityTaskScheduledEventAttributes: scheduled } of events ?? [])
      if (scheduled?.activityType?.name === name) timeouts.add(tsToMs(scheduled.heartbeatTimeout) / 1000);
  }
  return [...timeouts];
}

const [short, long] = [{ scheduleToClose: SHORT }, { scheduleToClose: LONG }];
const wallTime = (ms: number) => ({ budget: { wallTime: ms } });

test.each<[path: string, seconds: number, agent: string, work: () => Promise<void>]>([
  ['a call', 31, 'writer', call(writer)],
  ['a call of a code agent', 15, 'coder', call(coder)],
  ['a call with a long limit', 31, 'writer', call(writer, long)],
  ['a call with a short limit', 15, 'writer', call(writer, short)],
  ['a call with a limit of a minute', 15, 'writer', call(writer, { scheduleToClose: 60_000 })],
  ['a call with a limit of 65 s', 31, 'writer', call(writer, { scheduleToClose: 65_000 })],
  ['a call with its own timeout', 5, 'writer', call(writer, { heartbeatTimeout: 5000 })],
  ['an agent with a short limit', 15, 'hurried', call(hurried)],
  ['an agent with short attempts', 15, 'brief', call(brief)],
  ['an agent that sets its long attempts', 31, 'bounded', call(bounded)],
  ['an agent whose retry waits for most of its limit', 15, 'pausing', call(pausing)],
  ['an agent that sets 15 s', 15, 'restored', call(restored)],
  ['an agent with its own timeout and a short limit', 25, 'patient', call(patient, short)],
  ['a task with a long wallTime', 31, 'writer', call(writer, undefined, wallTime(LONG))],
  ['a task with a short wallTime', 15, 'writer', call(writer, undefined, wallTime(SHORT))],
  ['a delegate of a caller with a long limit', 31, 'writer', call(lead, long)],
  ['a delegate of a caller with a short limit', 15, 'writer', call(lead, short)],
  ['a delegate two levels below a short limit', 15, 'writer', call(chief, short)],
  ['a handoff', 31, 'writer', call(desk)],
  ['a handoff with a short limit', 15, 'writer', call(desk, short)],
  ['a replacement', 31, 'writer', plan('broken', {})],
  ['a replacement with a short limit', 15, 'writer', plan('broken', short)],
  ['a vote', 31, 'writer', vote()],
  ['a vote with a long limit', 31, 'writer', vote(LONG)],
  ['a vote with a short limit', 15, 'writer', vote(SHORT)],
  ['a plan', 31, 'writer', plan('writer', {})],
  ['a step of a plan with a short limit', 15, 'writer', plan('writer', short)],
  ['a plan with a long limit', 31, 'writer', plan('writer', {}, { timeLimit: LONG })],
  ['a plan with a short limit', 15, 'writer', plan('writer', {}, { timeLimit: SHORT })],
  ['a saga', 31, 'lead', saga()],
  ['a saga with a short workflow timeout', 15, 'lead', saga({ workflowRunTimeout: SHORT })],
  ['a row of a batch', 15, 'writer', batch],
  ['a row of a map', 15, 'writer', () => run(({ map }) => map(row, [{}]))],
  ['a turn', 31, 'helper', turn('helper')],
  ['a turn with a short wallTime', 15, 'helper', turn('helper', wallTime(SHORT))],
  ['a job', 31, 'writer', turn('starter')],
  ['a job, which the wallTime of its turn does not limit,', 31, 'writer', turn('starter', wallTime(SHORT))],
])('%s has a heartbeat timeout of %i s', async (_path, seconds, name, work) => {
  const since = new Date();
  await work();
  let timeouts: number[] = [];
  // A job starts after its turn, and the list of workflows may lag.
  await until(async () => (timeouts = await readTimeouts(name, since)).length > 0);
  expect(timeouts).toEqual([seconds]);
});
