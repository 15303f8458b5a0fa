// A model agent's extra attempts, from the start of a task to its end. The server skips the pauses.
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import { EventFormatter } from '../../../src/format/event';
import { modelAgent } from '../../../src/models/model-agent';
import { callTask } from '../../../src/testing/call-task';
import { TestCadre } from '../../../src/testing/test-cadre';
import { testHooks } from '../../../src/workers/test-hooks';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';

const model = modelOfFile();
const requests = new Map<string, number>();
/** Number of failed requests by model. Each agent has its own model, and so its own breaker. */
const OUTAGES: Record<string, number> = {
  late: 7,
  down: Infinity,
  helper: 5,
  tested: Infinity,
  local: Infinity,
  busy: 1,
  conflicted: Infinity,
};

const writer = (name: string, more: object = {}) =>
  modelAgent({ name, description: name, instructions: name, model: `openai/${name}`, ...more });
const helper = writer('helper');
const mcp = { docs: { command: 'no-such-program', tools: 'all' } };
const agents = [
  ...['late', 'down', 'tested', 'local', 'busy', 'conflicted'].map((name) => writer(name)),
  agent(
    'booker',
    () => {
      requests.set('booker', (requests.get('booker') ?? 0) + 1);
      throw Object.assign(new Error('The seat is taken'), { status: 409 });
    },
    { policy: { breaker: {} } },
  ),
  writer('lead', { agents: [helper] }),
  writer('reader', { mcp }),
];
const ask = defineTask({
  name: 'ask',
  description: 'Asks an agent',
  input: z.object({ name: z.string() }),
  run: ({ name }, { call }) => call(agents.find((one) => one.name === name) ?? helper, 'Write'),
});
const team = defineTeam({ agents, tasks: [ask] });

let cadre: TestCadre;
beforeAll(async () => {
  model.becomes(({ model: name, turn }) => {
    const count = (requests.get(name) ?? 0) + 1;
    requests.set(name, count);
    const status = ['busy', 'conflicted'].includes(name) ? 409 : 503;
    if (count <= (OUTAGES[name] ?? 0)) return { kind: 'error', status, message: 'Overloaded' };
    if (name !== 'lead' || turn > 1) return 'Done.';
    return { kind: 'answer', toolCalls: [{ name: 'helper', input: { input: 'Help' } }] };
  });
  // The worker then does not know that it belongs to a test helper.
  const spy = jest.spyOn(testHooks, 'has').mockReturnValue(false);
  cadre = await TestCadre.create(team);
  spy.mockRestore();
});
afterAll(() => cadre.close());

async function readPauses(task: TaskHandle<unknown>): Promise<string[]> {
  const events: LoggedTaskEvent[] = [];
  for await (const event of task.events()) if (event.type === 'stepRefused') events.push(event);
  const formatter = new EventFormatter(false, (_style, text) => text);
  return events.map((event) => formatter.of(event) ?? '');
}

test('a task survives seven failed attempts, and its log names the cause of each pause', async () => {
  const task = await cadre.client.start('ask', { name: 'late' });
  expect(await task.result()).toBe('Done.');
  const cause = 'for the unavailable model openai/late: openai/late answered 503: Overloaded';
  expect(await readPauses(task)).toEqual(
    ['30.0 s', '1 min 0 s', '2 min 0 s'].map((time) => `waits ${time} ${cause}`),
  );
});

test('a task fails with the error of the eighth attempt', async () => {
  const task = await cadre.client.start('ask', { name: 'down' });
  await expect(task.result()).rejects.toThrow('openai/down answered 503: Overloaded');
  const { state } = await task.describe();
  expect(state.steps['down']).toMatchObject({ kind: 'failed', failure: { type: 'ModelUnavailable' } });
  expect(requests.get('down')).toBe(8);
});

test('a delegate pauses, and its caller repeats no call', async () => {
  const task = await cadre.client.start('ask', { name: 'lead' });
  expect(await task.result()).toBe('Done.');
  expect([requests.get('lead'), requests.get('helper')]).toEqual([2, 6]);
});

test('an MCP server that cannot list its tools causes the same pauses', async () => {
  const task = await cadre.client.start('ask', { name: 'reader' });
  await expect(task.result()).rejects.toThrow('The MCP server "docs" cannot be reached');
  expect(await readPauses(task)).toEqual(
    Array(3).fill(expect.stringContaining('unavailable MCP server docs')),
  );
});

test("a model's 409 is retried within five attempts, and a code agent's 409 is final", async () => {
  const run = async (name: string) => (await cadre.client.start('ask', { name })).result();
  expect(await run('busy')).toBe('Done.');
  await expect(run('conflicted')).rejects.toThrow('answered 409');
  await expect(run('booker')).rejects.toThrow('The seat is taken');
  expect(['busy', 'conflicted', 'booker'].map((name) => requests.get(name))).toEqual([2, 5, 1]);
});

test('TestCadre and callTask keep five attempts', async () => {
  const plain = await TestCadre.create(team);
  const task = await plain.client.start('ask', { name: 'tested' });
  const failure: unknown = await task.result().catch((error: unknown) => error);
  await plain.close();
  expect(String(failure)).toContain('answered 503');
  await expect(callTask('ask', { name: 'local' }, { config: team, full: true })).rejects.toThrow(
    'answered 503',
  );
  expect([requests.get('tested'), requests.get('local')]).toEqual([5, 5]);
});
