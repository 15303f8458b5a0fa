// The labels and the selection of the task list, the charts and the reports, with a real server, worker and browser.
import { defaultPayloadConverter } from '@temporalio/common';
import { msToTs } from '@temporalio/common/lib/time';
import { z } from 'zod';
import { defineTask, modelAgent } from '../../../../src';
import type { CadreClient } from '../../../../src/assembly/cadre-client';
import { NEEDS_ATTENTION } from '../../../../src/core/naming/names';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { TaskSearch } from '../../../../src/features/workbench/server/task-search';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { TeamThreads } from '../../../../src/features/workbench/server/team-threads';
import { rehearse } from '../../../../src/features/rehearsal/worker/rehearse';
import { TurnRecords } from '../../../../src/storage/thread/thread-store';
import { ScriptedModel } from '../../../../src/testing';
import { checkAccessible } from '../../../support/accessible';
import { agent, step } from '../../../support/agents';
import { browserTest, useBrowser } from '../../../support/browser';
import { until } from '../../../support/cli';
import { countRequests } from '../../../support/count-requests';
import { Gates } from '../../../support/gates';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

const gates = new Gates();
const makeSupport = (dollars: number) =>
  modelAgent({
    name: 'support',
    description: 'refunds orders',
    instructions: `Refund ${dollars} dollars.`,
    model: ScriptedModel.imitate('openai/gpt-6-luna', async ({ messages }) => {
      if (dollars !== 40) await gates.pass('rehearsal');
      return messages.some(({ role }) => role === 'tool')
        ? 'Done'
        : { kind: 'answer' as const, text: '', toolCalls: [{ name: 'refund', input: { dollars } }] };
    }),
    tools: {
      refund: {
        description: 'refunds money',
        input: z.object({ dollars: z.number() }),
        run: () => 'refunded',
        compensate: () => gates.pass('undo'),
      },
    },
  });
const support = makeSupport(40);
const greeter = modelAgent({
  name: 'greeter',
  description: 'greets',
  instructions: 'Greet.',
  model: ScriptedModel.imitate('openai/gpt-6-luna', () => 'Hello'),
});
const complaint = defineTask({
  name: 'complaint',
  description: 'handles a complaint',
  input: z.object({ text: z.string() }),
  async run({ text }, { call }) {
    if (text === 'fraud') throw new Error('The card was stolen');
    return call(support, text);
  },
});

let cadre: ServerCadre;
let api: TeamApi;
let server: PageServer;

beforeAll(async () => {
  const tasks = [complaint];
  cadre = await startServerCadre([support, greeter, agent('sleeper', () => gates.pass('sleep'))], { tasks });
  api = new TeamApi(cadre.client, {
    info: { version: '1', user: 'ada' },
    tasks,
    checkGoal: () => Promise.resolve(),
    webUi: () => undefined,
  });
  server = await servePage(api, { port: 0 });
  for (const [id, tenant] of [
    ['late', 'acme'],
    ['fraud', 'globex'],
  ] as const)
    await (await cadre.client.start('complaint', { text: id }, { id, tenant }))
      .result()
      .catch(() => undefined);
  await until(
    async () => (await api.tasks({ limit: 9 })).tasks.filter(({ endedAt }) => endedAt).length === 2,
  );
});
afterEach(() => jest.restoreAllMocks());
afterAll(async () => {
  gates.openAll();
  await server.close();
  await cadre.close();
});

test('the first page of ended tasks asks the server only for the list', async () => {
  const { client } = cadre;
  const { calls, value } = await countRequests(client.temporal, () =>
    new TaskSearch(client).find({ limit: 9 }),
  );
  expect(value.tasks).toMatchObject([
    { id: 'fraud', tenant: 'globex', error: { message: expect.stringContaining('The card was stolen') } },
    { id: 'late', tenant: 'acme', agents: ['support'] },
  ]);
  expect(calls.filter((call) => /^(Describe|Get)WorkflowExecution/.test(call))).toEqual([]);
});

test('the list has agents that no memo names, and the next poll reads no task again', async () => {
  const { id } = await cadre.client.startSaga({ name: 'a nap', steps: [step('a', 'sleeper')] });
  const readRow = async () => (await api.tasks({ limit: 9 })).tasks.find((task) => task.id === id);
  await until(async () => (await readRow())?.agents?.[0] === 'sleeper');
  await cadre.client.temporal.workflow.getHandle(id).terminate();
  await until(async () => (await readRow())?.status === 'terminated');
  const reads = jest.spyOn(cadre.client.temporal.workflowService, 'getWorkflowExecutionHistory');
  expect(await readRow()).toMatchObject({ agents: ['sleeper'] });
  expect(JSON.stringify(reads.mock.calls)).not.toContain(id);
  reads.mockRestore();
});

test('the list has the error of a batch, and the owner of a turn that has not named it', async () => {
  const { client } = cadre;
  await client.batch({
    task: 'complaint',
    id: 'short',
    rows: [{ text: 'a' }, { text: 'b' }],
    budget: { tokens: 1 },
  });
  await (await client.thread('chat', { agent: 'greeter', owner: 'bob' }).send('Hi')).result();
  const turn = await client.thread('chat', { agent: 'greeter' }).send('Hi again');
  const readRow = async (id: string) =>
    (await api.tasks({ limit: 9 })).tasks.find((task) => task.id === id && task.endedAt);
  await until(async () => Boolean((await readRow('short')) && (await readRow(turn.id))));
  expect(await readRow('short')).toMatchObject({ error: { type: 'BudgetReached' } });
  expect(await readRow(turn.id)).toMatchObject({ owner: 'bob' });
});

/**
 * Lets the server list `size` copies of the workflow `id`, with `changes`. Returns a function that gives the number of pages
 * that were listed since its last call.
 */
async function listCopies(id: string, size: number, changes: object = {}): Promise<() => number> {
  jest.restoreAllMocks();
  const { workflowService, options } = cadre.client.temporal;
  const ended = `WorkflowId = "${id}" AND ExecutionStatus != "Running"`;
  const find = async () =>
    (await workflowService.listWorkflowExecutions({ namespace: options.namespace, query: ended }))
      .executions[0];
  await until(async () => (await find()) !== undefined);
  const original = await find();
  let pages = 0;
  const list = async ({ query, pageSize, nextPageToken }: ListRequest) => {
    if (query.startsWith('WorkflowId IN') || query.startsWith('WorkflowType')) return { executions: [] };
    pages += 1;
    const from = Number(nextPageToken?.toString() ?? 0);
    if (from === 1000 && !query.includes('ExecutionStatus = "Running" AND WorkflowType'))
      await gates.pass('list from 1000');
    const to = Math.min(size, from + (pageSize || 1000));
    const executions = Array.from({ length: to - from }, (_, at) => ({
      ...original,
      execution: { workflowId: `copy-${from + at}-`, runId: `run-${from + at}` },
      ...changes,
    }));
    return { executions, nextPageToken: Buffer.from(to < size ? String(to) : '') };
  };
  jest.spyOn(workflowService, 'listWorkflowExecutions').mockImplementation(list as never);
  return () => {
    const counted = pages;
    pages = 0;
    return counted;
  };
}

interface ListRequest {
  readonly query: string;
  readonly pageSize?: number;
  readonly nextPageToken?: Buffer;
}

describe.each([500, 5000])('with %i workflows', (size) => {
  test('a selection without a match reads one part per request, and says so', async () => {
    const countPages = await listCopies('late', size);
    const search = new TaskSearch(cadre.client, { step: 200 });
    for (const workflows of [200, 400]) {
      const page = await search.find({ selection: { tenant: 'nobody' }, limit: 5, continues: true });
      expect(page).toEqual({ tasks: [], more: false, searched: { workflows, canContinue: true } });
      expect(countPages()).toBe(1);
    }
  });

  test('the list stops among workflows that are not tasks, and says so', async () => {
    const countPages = await listCopies('late', size, { type: { name: 'other' }, memo: {} });
    expect(await api.tasks({ limit: 50 })).toMatchObject({ more: true, searched: { workflows: 400 } });
    expect(countPages()).toBe(8);
  });

  test('the inbox reads the histories of only one page', async () => {
    const fields = { [NEEDS_ATTENTION]: defaultPayloadConverter.toPayload('ask') };
    const countPages = await listCopies('late', size, { status: 1, closeTime: null, memo: { fields } });
    const { workflowService } = cadre.client.temporal;
    const reads = [
      jest.spyOn(workflowService, 'describeWorkflowExecution'),
      jest.spyOn(workflowService, 'getWorkflowExecutionHistory'),
    ];
    expect(await api.inbox({})).toMatchObject({ next: { after: expect.anything() } });
    const read = JSON.stringify(reads.map(({ mock }) => mock.calls)).match(/copy-\d+/g);
    expect([countPages(), new Set(read).size]).toEqual([size / 500, 20]);
  });

  test('the list of threads stops in a long thread, and says so', async () => {
    const turn = await cadre.client.thread(`long-${size}`, { agent: 'greeter' }).send('Hi');
    await turn.result();
    const countPages = await listCopies(turn.id, size);
    const threads = [{ id: `long-${size}` }];
    expect(await api.threads({ limit: 4 })).toMatchObject({ threads, more: true, searched: 160 });
    expect(countPages()).toBe(1);
  });
});

test('a search that has failed starts again, and one that is full says so', async () => {
  await listCopies('late', 1000);
  const search = new TaskSearch(cadre.client, { step: 200, kept: 400 });
  const find = () => search.find({ search: 'copy-900-', limit: 5, continues: true });
  await find();
  jest
    .mocked(cadre.client.temporal.workflowService.listWorkflowExecutions)
    .mockRejectedValueOnce(new Error('lost'));
  await expect(find()).rejects.toThrow('gRPC request');
  expect((await find()).searched).toEqual({ workflows: 200, canContinue: true });
  expect((await find()).searched).toEqual({ workflows: 400, canContinue: false });
});

test('the row of an idle thread takes one read, and goes with its message', async () => {
  const { artifacts, temporal } = cadre.client;
  const turn = await cadre.client.thread('idle', { agent: 'greeter' }).send('Hi');
  await turn.result();
  // The thread has been idle since 1970, and the server keeps listing it.
  await listCopies(turn.id, 1, { closeTime: msToTs(1000) });
  // The worker's reads must not count.
  const recall = jest.fn((name: string) => artifacts.recall(name));
  const counting = Object.create(artifacts, { recall: { value: recall } }) as typeof artifacts;
  const threads = new TeamThreads({
    artifacts: counting,
    temporal,
    cadre: cadre.client.cadre,
  } as CadreClient);
  await threads.list({ limit: 5 });
  recall.mockClear();
  expect((await threads.list({ limit: 5 })).threads).toMatchObject([{ id: 'idle', last: 'Hi' }]);
  expect(recall).toHaveBeenCalledTimes(1);
  await new TurnRecords(artifacts, turn.id).message.remove();
  expect((await threads.list({ limit: 5 })).threads).toEqual([]);
});

describe('in a browser', () => {
  const open = useBrowser();
  const openAt = (path: string) => open(server.link().replace('/#', `${path}#`));

  browserTest('a selection stays in the address, explains its errors and gives its commands', async () => {
    const page = await openAt('/?tenant=globex&since=soon');
    await page.getByRole('alert').getByText('Expected "Since" to be a time').waitFor();
    await page.getByLabel('Since').fill('2 h');
    await page.getByLabel('Since').press('Enter');
    await page.reload();
    await page.locator('.task-row').getByText('The card was stolen').waitFor();
    expect(await page.locator('.task-row').count()).toBe(1);
    await page.getByText(/^Range: from [\d: -]{19} UTC/).waitFor();
    for (const verb of ['undo', 'retry', 'cancel'])
      await page
        .getByText(`cadre ${verb} --tenant globex --since '2 h' --cadre ${cadre.client.cadre}`)
        .waitFor();
    await checkAccessible(page);
  });

  describe('with many workflows,', () => {
    browserTest('a search continues, and says how far it has come', async () => {
      await listCopies('late', 1100);
      const page = await openAt('/?search=copy-1050-');
      await page.getByText('This list covers only the latest 1,000 workflows. Reading more…').waitFor();
      expect(await page.getByText('No task matches').count()).toBe(0);
      gates.open('list from 1000');
      await page.locator('.task-row').waitFor();
      expect(await page.getByText('This list covers').count()).toBe(0);
    });
  });

  describe('charts and reports', () => {
    browserTest('the charts add up to the cost of the team, and have a table', async () => {
      const { days } = await api.days();
      expect(days.reduce((sum, { microUsd = 0 }) => sum + microUsd, 0)).toBe(
        (await cadre.client.cost()).total.microUsd,
      );
      const page = await openAt('/team');
      await page.getByText('Table and definitions').click();
      await page.getByRole('cell', { name: /^median .+, p95/ }).waitFor();
      await checkAccessible(page);
    });

    browserTest(
      'the report of a rehearsal is live and links to calls, and tries have their own list',
      async () => {
        const options = { team: { agents: [makeSupport(25)], tasks: [] }, budget: { calls: 9 } };
        const running = rehearse(cadre.client, { ...options, agent: 'support' });
        const page = await openAt('/reports');
        await page.getByRole('link', { name: /running.*2 model calls/ }).click();
        await page.getByRole('progressbar').waitFor();
        gates.open('rehearsal');
        const whole = await running;
        expect(whole).toMatchObject({ failed: [], notRehearsed: [], problems: [], changed: 1 });
        await page.locator('.badge', { hasText: 'finished' }).waitFor();
        expect(await page.getByRole('link', { name: /^late, call 1/ }).getAttribute('href')).toBe(
          '/tasks/late?step=support&call=1',
        );
        await checkAccessible(page);
        const single = await rehearse(cadre.client, {
          ...options,
          only: { id: 'late', step: 'support', call: 1 },
        });
        expect(await api.rehearsals({ single: false, limit: 1 })).toMatchObject({
          rows: [{ id: whole.id }],
          more: false,
        });
        expect(await api.rehearsals({ single: true, limit: 1 })).toMatchObject({
          rows: [{ id: single.id }],
          more: false,
        });
      },
    );

    browserTest('a confirmed retry has a report', async () => {
      const { token } = await cadre.client.previewRetry({ tenant: 'globex' });
      await cadre.client.retry({ tenant: 'globex' }, { token });
      const page = await openAt('/reports');
      await page.getByRole('link', { name: /complete.*Retry --tenant globex/ }).click();
      await page.getByText('0 of 0 steps retried.').waitFor();
      await checkAccessible(page);
    });

    browserTest('the id of an undo leads to its report, from the preview to the end', async () => {
      const { id, token } = await cadre.client.previewUndo({ tenant: 'acme' });
      const page = await open(server.link(id));
      await page.getByText(`cadre undo --tenant acme --yes --token ${token}`).waitFor();
      await page.getByRole('row', { name: /acme refund dollars=40 to be undone/ }).waitFor();
      await cadre.client.undo({ tenant: 'acme' }, { token });
      await page.getByRole('progressbar').waitFor();
      await checkAccessible(page);
      gates.open('undo');
      await page.getByText('1 of 1 undone').waitFor();
      await page.getByRole('row', { name: /dollars=40 undone/ }).waitFor();
      await page.getByRole('navigation').getByRole('link', { name: 'Reports' }).click();
      expect(await page.getByRole('link', { name: /completed.*--tenant acme/ }).innerText()).toContain(id);
      await checkAccessible(page);
    });
  });
});
