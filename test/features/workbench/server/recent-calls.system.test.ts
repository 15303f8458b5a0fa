// The calls of the last tasks, which the team's graph draws, with a real server.
import { z } from 'zod';
import { makeMemberId } from '../../../../src/features/workbench/bare-member';
import { RecentCalls } from '../../../../src/features/workbench/server/recent-calls';
import { ApplicationFailure, defineTask, step as taskStep } from '../../../../src/index';
import { agent, step } from '../../../support/agents';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

const about = { description: 'Works', input: z.object({}) };
const writer = agent('writer', () => 'text');
const archive = agent('archive', () => 'notes');
const refuse = (): never => {
  throw ApplicationFailure.nonRetryable('Nothing is that old');
};
const agents = [
  writer,
  archive,
  agent('research', refuse),
  agent('planner', () => ({ steps: [step('a', 'research'), step('b', 'writer', { needs: ['a'] })] })),
  agent('assigner', () => ({ agent: 'archive', reason: 'It has old sources' })),
];
const inner = defineTask({ ...about, name: 'inner', run: (_input, { call }) => call(archive, 1) });
const row = defineTask({ ...about, name: 'row', run: async () => 'done' });
const outer = defineTask({
  ...about,
  name: 'outer',
  async run(_input, { call, map, sleep }) {
    await Promise.all([call(writer, 1), call(writer, 2), call(inner, {}), map(row, [{}]), sleep(1)]);
    return 'done';
  },
});
const fixed = defineTask({ ...about, name: 'fixed', plan: () => taskStep(writer, 1) });

let cadre: ServerCadre;
let recent: RecentCalls;
beforeEach(async () => {
  cadre = await startServerCadre(agents, { tasks: [inner, row, outer, fixed] });
  recent = new RecentCalls(cadre.client.temporal, cadre.client.cadre);
});
afterEach(async () => {
  jest.restoreAllMocks();
  await cadre.close();
});

async function listCalls(): Promise<string[]> {
  return (await recent.list()).map(({ from, to }) => `${makeMemberId(from)} → ${makeMemberId(to)}`);
}

/** Waits until the server's list, which is behind, has the end of the task. */
async function finish(started: Promise<{ readonly id: string }>): Promise<string> {
  const { id } = await started;
  await cadre.client.task(id).result();
  const query = `WorkflowId = "${id}" AND ExecutionStatus = "Completed"`;
  await until(async () => (await cadre.client.temporal.workflow.count(query)).count === 1);
  return id;
}

function runSaga(name: string): Promise<string> {
  return finish(cadre.client.startSaga({ name, steps: [step('a', name)] }));
}

test('the calls lead from the planner, the assigner, tasks and the client to those that did the work', async () => {
  await Promise.all([
    finish(cadre.client.start({ goal: 'a report' })),
    finish(cadre.client.start('outer', {})),
    finish(cadre.client.start('fixed', {})),
    runSaga('archive'),
  ]);
  expect(await listCalls()).toEqual([
    'assigner → archive',
    'client:client → archive',
    'planner → research',
    'planner → writer',
    'task:fixed → writer',
    'task:inner → archive',
    'task:outer → task:inner',
    'task:outer → task:row',
    'task:outer → writer',
  ]);
});

test('only the last ten tasks count, and each ended one is read once', async () => {
  await runSaga('archive');
  await Promise.all(Array.from({ length: 9 }, () => runSaga('writer')));
  expect(await listCalls()).toEqual(['client:client → archive', 'client:client → writer']);
  const last = await runSaga('writer');
  const read = jest.spyOn(cadre.client.temporal.workflowService, 'getWorkflowExecutionHistory');
  expect(await listCalls()).toEqual(['client:client → writer']);
  expect(new Set(read.mock.calls.map(([{ execution }]) => execution?.workflowId))).toEqual(new Set([last]));
});

test('an unreadable task loses only its own calls, until it is read again', async () => {
  await runSaga('writer');
  await listCalls();
  await runSaga('archive');
  const read = jest.spyOn(cadre.client.temporal.workflowService, 'getWorkflowExecutionHistory');
  read.mockImplementation(() => Promise.reject(new Error('connection lost')));
  expect(await listCalls()).toEqual(['client:client → writer']);
  read.mockRestore();
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 30_000);
  expect(await listCalls()).toEqual(['client:client → archive', 'client:client → writer']);
});
