import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { agentsByName } from '../../../src/activities/definition/agents-by-name';
import type { LeaderTerm } from '../../../src/activities/election';
import { decideLocallyActivity } from '../../../src/activities/election/decide-locally';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { tasksByName } from '../../../src/activities/tasks/tasks-by-name';
import type { LocalWork } from '../../../src/core/election/local-decisions';
import type { TaskState } from '../../../src/core/event-log/state';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { agent } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const fail = () => {
  throw ApplicationFailure.nonRetryable('sold out', 'SoldOut');
};
const token = agent('token', (_input, { term }) => term, { skills: ['write'] });
const replaceable = agent('replaceable', fail, { skills: ['write'] });
const unique = agent('unique', fail);
const [yes, no] = [agent('yes', () => 'yes'), agent('no', () => 'no')];
const agents = [token, replaceable, unique, yes, no];
const common = { description: 'Tests', input: z.object({}) };
const tasks = [
  defineTask({ ...common, name: 'planned', plan: () => step(token, {}) }),
  defineTask({ ...common, name: 'called', run: (_input, { call }) => call(token, {}) }),
  defineTask({ ...common, name: 'replaced', plan: () => step(replaceable, {}) }),
  defineTask({ ...common, name: 'failing', plan: () => step(unique, {}) }),
  defineTask({
    ...common,
    name: 'split',
    plan: () => step([yes, yes, no], {}, { quorum: 'unanimous', requireQuorum: false }),
  }),
];
const folder = mkdtempSync(join(tmpdir(), 'cadre-leader-'));
const artifacts = new FileArtifactStore(folder);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('a task from defineTask', () => {
  let cadre: ServerCadre;

  /** Runs a task. `visits`: its activities on the leader's queue. */
  async function run(name: string) {
    const task = await cadre.client.start(name, {});
    const result: unknown = await task.result().catch((error: unknown) => error);
    const workflow = cadre.client.temporal.workflow.getHandle(task.id);
    const { state } = await workflow.query<{ state: TaskState }>('state');
    expect((await task.describe()).state).toEqual(state);
    const visits = (await workflow.fetchHistory()).events?.flatMap(
      ({ activityTaskScheduledEventAttributes: activity }) =>
        activity?.taskQueue?.name === 'cadre.leader' ? [activity.activityType?.name] : [],
    );
    const events: string[] = [];
    for await (const { type } of task.events()) events.push(type);
    return { result, visits, events, state };
  }

  const worker = (options: Partial<Parameters<typeof CadreWorker.create>[0]>) =>
    CadreWorker.create({
      connection: cadre.connection,
      agents,
      tasks,
      artifacts: cadre.client.artifacts,
      sweep: false,
      ...options,
    });

  beforeAll(async () => {
    cadre = await startServerCadre(agents, { tasks, roles: ['agents'], lease: 1500 });
  });
  afterAll(() => cadre.close());

  test("has the leader's term and events without the leader's queue, if its worker leads", async () => {
    await (await worker({ roles: ['leader', 'workflows'], term: 7 })).runUntil(async () => {
      expect(await run('planned')).toMatchObject({
        result: 7,
        visits: [],
        events: [
          'taskStarted',
          'planRequested',
          'planned',
          'stepScheduled',
          'stepStarted',
          'stepCompleted',
          'aggregateRequested',
          'aggregated',
          'taskCompleted',
        ],
      });
      expect(await run('called')).toMatchObject({ result: 7, visits: [] });
      expect(await run('replaced')).toMatchObject({ result: 7, visits: [] });
      expect(await run('split')).toMatchObject({
        result: { choice: 'yes', by: 'leader', term: 7 },
        visits: [],
      });
    });
  });

  test('gets the term from the leader if its worker does not lead, and ends without the leader', async () => {
    const [leader, other] = await Promise.all([
      worker({ roles: ['leader'], term: 8 }),
      worker({ roles: ['workflows'] }),
    ]);
    await leader.runUntil(() =>
      other.runUntil(async () => {
        const called = await run('called');
        expect(called.result).toBe(8);
        expect(new Set(called.visits)).toEqual(new Set(['plan']));
        const { visits, events } = await run('failing');
        expect(new Set(visits)).toEqual(new Set(['plan']));
        expect(events.slice(-3)).toEqual(['assignRequested', 'notAssigned', 'taskFailed']);
      }),
    );
  });
});

describe("a worker passes a decision to the leader's queue", () => {
  const plan: LocalWork = { kind: 'plan', request: { goal: '', task: 'planned', input: {} } };
  const assign = (tried: string): LocalWork => ({
    kind: 'assign',
    request: {
      goal: '',
      step: { id: 'a', instruction: '' },
      tried: [tried],
      failure: { type: 'SoldOut', message: '' },
    },
  });
  const arbitrate: LocalWork = {
    kind: 'arbitrate',
    request: {
      goal: '',
      instruction: '',
      ballots: [{ voter: 1, agent: 'yes', choice: 'yes' }],
      why: 'noQuorum',
    },
  };
  const decide = (
    work: LocalWork,
    lead: Partial<LeaderTerm> = {},
    more: string[] = [],
    read?: () => Promise<number | undefined>,
  ) =>
    decideLocallyActivity({
      latestTerm: read && { read },
      cadre: 'cadre',
      agents: agentsByName([...agents, ...more.map((name) => agent(name, fail))]),
      tasks: tasksByName(tasks),
      artifacts,
      queueStatus: () => Promise.resolve({}),
      term: () => ({ term: 5, held: () => true, over: new AbortController().signal, ...lead }),
    })({ ...work, step: 'a', term: 5, requested: { type: 'planRequested', term: 5 } });

  test.each<[string, LocalWork, Partial<LeaderTerm>, string[]]>([
    ['its lease ends during the work', plan, { held: jest.fn(() => false).mockReturnValueOnce(true) }, []],
    [
      'it has no lease and another agent could take the step',
      assign('replaceable'),
      { held: () => false },
      [],
    ],
    ['the task has seen a higher term', arbitrate, { term: 4 }, []],
    ['the team has an assigner', assign('unique'), {}, ['assigner']],
    ['the team has an arbiter', arbitrate, {}, ['arbiter']],
  ])('if %s', async (_title, work, lead, more) => {
    expect(await decide(work)).toMatchObject({ outcome: { term: 5 } });
    expect(await decide(work, lead, more)).toBeNull();
  });

  test.each<[string, () => Promise<number | undefined>, string[]]>([
    ['is missing', () => Promise.resolve(undefined), []],
    ['cannot be read', () => Promise.reject(new Error('unavailable')), []],
    ['has a lower term than the task', () => Promise.resolve(4), []],
    ['has an arbiter', () => Promise.resolve(6), ['arbiter']],
  ])('if an election that may sleep %s', async (_title, read, more) => {
    const withoutLease = { held: () => false };
    expect(await decide(arbitrate, withoutLease, [], () => Promise.resolve(6))).toMatchObject({
      outcome: { term: 6 },
    });
    expect(await decide(arbitrate, withoutLease, more, read)).toBeNull();
  });
});
