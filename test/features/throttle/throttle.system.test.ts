// Throttles on a real server. Each test has its own tenant, and so its own throttle.
import { tool } from 'ai';
import { z } from 'zod';
import { type AnyAgent, defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import type { AgentThrottle } from '../../../src/activities/throttle';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { throttleId } from '../../../src/core/naming/names';
import { type PageServer, servePage } from '../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../src/features/workbench/server/team-api';
import { modelAgent } from '../../../src/models/model-agent';
import { modelOfFile } from '../../models/scripted';
import { browserTest, useBrowser } from '../../support/browser';
import { Cli, until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TemporaryFolder } from '../../support/temporary-folder';
import { readFacts } from '../../../src/client/event-log/history-reader';

const PATIENCE = 60_000;
const provider = modelOfFile();
const gates = new Gates();
const seen: string[] = [];
const throttle: AgentThrottle = { key: ({ tenant }) => `crm/${tenant}`, atOnce: 1 };
const fields = {
  description: 'Calls the CRM',
  input: z.string(),
  output: z.string(),
  throttle,
  policy: { retry: { maximumAttempts: 1 } },
};

const crm = defineAgent({
  ...fields,
  name: 'crm',
  policy: { ...fields.policy, breaker: { minimumCalls: 1 }, onOpen: 'fail' },
  async act(name, { attempt }) {
    seen.push(name);
    if (name.startsWith('hold')) await gates.pass(name);
    return `${name} in attempt ${attempt}`;
  },
  compensate: ({ input }) => void seen.push(`undo ${input}`),
});
const caller = defineAgent({
  ...fields,
  name: 'caller',
  async act(name, { ask, call }) {
    seen.push(name);
    await ask({ name: 'go', question: 'Go?' });
    return call(crm, name);
  },
});
const note = { ...tool({ inputSchema: z.object({}), execute: () => 'noted' }), compensate: () => undefined };
const writer = modelAgent({
  name: 'writer',
  description: 'Writes',
  instructions: 'Write',
  model: 'openai/gpt-6-luna',
  throttle,
  tools: { note },
});
const task = defineTask({
  name: 'use',
  description: 'Calls an agent',
  input: z.object({ name: z.string(), agent: z.string().default('crm') }),
  async run({ name, agent }, { call }) {
    const team: AnyAgent[] = [crm, caller, writer];
    const output: unknown = await call(team.find((one) => one.name === agent) as AnyAgent, name);
    return output;
  },
});

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([crm, caller, writer], { tasks: [task] });
});
afterAll(async () => {
  gates.openAll();
  await cadre.close();
});

const start = (tenant: string, name: string, more = {}): Promise<TaskHandle<unknown>> =>
  cadre.client.start('use', { name, ...more }, { tenant });

/** Takes the tenant's only permit. Returns a function that returns it. */
async function hold(tenant: string, name = `hold ${tenant}`): Promise<() => Promise<unknown>> {
  const holder = await start(tenant, name);
  await until(() => seen.includes(name), PATIENCE);
  return () => {
    gates.open(name);
    return holder.result();
  };
}

async function untilEvent(
  handle: TaskHandle<unknown>,
  wanted: Record<string, unknown>,
): Promise<Record<string, unknown>> {
  for await (const event of handle.events({ follow: true })) {
    if (Object.entries(wanted).every(([name, value]) => Reflect.get(event, name) === value))
      return { ...event };
  }
  throw new Error(`The task has no event ${JSON.stringify(wanted)}`);
}

const THROTTLED = { type: 'stepRefused', why: 'paced' };

test('a step waits without an attempt, whatever `onOpen` is, and other tenants do not wait', async () => {
  const release = await hold('a');
  const waiting = await start('a', 'waits');
  // This agent has no compensation, which would wait for the permit.
  const cancelled = await start('a', 'cancelled', { agent: 'caller' });
  expect(await untilEvent(waiting, THROTTLED)).toMatchObject({ breaker: 'throttle crm/a', attemptsUsed: 0 });
  expect(await (await start('other', 'free')).result()).toBe('free in attempt 1');
  await untilEvent(cancelled, THROTTLED);
  await cancelled.cancel();
  await expect(cancelled.result()).rejects.toThrow(/cancel/i);
  expect(seen).not.toContain('waits');
  await release();
  expect(await waiting.result()).toBe('waits in attempt 1');
  expect(seen).not.toContain('cancelled');
});

test('a step returns its permit while it waits for a person or a delegate', async () => {
  const asking = await start('b', 'delegate', { agent: 'caller' });
  const { step } = await untilEvent(asking, { type: 'questionAsked' });
  await (await start('b', 'between')).result();
  const question = await asking.question(step as string);
  await asking.answer(step as string, 'yes', { hash: question?.hash ?? '' });
  expect(await asking.result()).toBe('delegate in attempt 1');
});

/** Resolves when the throttle has received a report, or has sent a reply, that contains `text`. */
function untilReported(key: string, text: string): Promise<void> {
  return until(async () => {
    for await (const fact of readFacts(cadre.client.temporal, throttleId(cadre.client.cadre, key))) {
      if (fact.kind === 'updateAccepted' && JSON.stringify(fact.input).includes(text)) return true;
      if (fact.kind === 'updateCompleted' && JSON.stringify([fact.result]).includes(text)) return true;
    }
    return false;
  }, PATIENCE);
}

test('rows share the throttle with tasks, and report how often they were refused', async () => {
  const release = await hold('d');
  const batch = await cadre.client.batch({ task: 'use', tenant: 'd', rows: [{ name: 'row' }] });
  await untilReported('crm/d', '"throttled":2');
  expect(seen).not.toContain('row');
  await release();
  const results = [];
  for await (const result of batch) results.push(result);
  expect(results).toMatchObject([{ kind: 'completed', output: 'row in attempt 1' }]);
});

test('a waiting step reports how often it was refused', async () => {
  const release = await hold('g');
  const waiting = await start('g', 'counted');
  await untilReported('crm/g', '"throttled":2');
  await release();
  expect(await waiting.result()).toBe('counted in attempt 1');
});

test('a step counts its refusals from zero in its next turn', async () => {
  let release = await hold('h');
  const asking = await start('h', 'twice', { agent: 'caller' });
  await untilEvent(asking, THROTTLED);
  await release();
  const { step } = await untilEvent(asking, { type: 'questionAsked' });
  const question = await asking.question(step as string);
  release = await hold('h', 'hold again');
  await asking.answer(step as string, 'yes', { hash: question?.hash ?? '' });
  let hasAsked = false;
  for await (const event of asking.events({ follow: true })) {
    hasAsked ||= event.type === 'questionAsked';
    if (!hasAsked || event.type !== 'stepRefused') continue;
    expect(event.throttled).toBe(1);
    break;
  }
  await release();
  expect(await asking.result()).toBe('twice in attempt 1');
});

test('a model agent waits, and the steps of its tools have its throttle', async () => {
  provider.becomes(() => 'Hi');
  const release = await hold('e');
  const writing = await start('e', 'hello', { agent: 'writer' });
  await untilEvent(writing, THROTTLED);
  expect(provider.calls).toEqual([]);
  await release();
  expect(await writing.result()).toBe('Hi');
  expect(writer.agents).toMatchObject([{ throttle }]);
});

describe('a waiting step', () => {
  const folder = TemporaryFolder.ofEachTest();
  const open = useBrowser();
  let server: PageServer;
  beforeAll(async () => {
    const api = new TeamApi(cadre.client, {
      info: { version: '1', user: 'ada' },
      tasks: [task],
      agents: () => [crm],
      checkGoal: () => Promise.resolve(),
      webUi: (id) => `https://temporal.example/${id}`,
    });
    server = await servePage(api, { port: 0 });
  });
  afterAll(() => server.close());

  browserTest('names its throttle in `show` and in the page', async () => {
    const release = await hold('f');
    const waiting = await start('f', 'shown');
    const page = await open(server.link(waiting.id));
    await page.getByText('waits for the throttle crm/f').first().waitFor();
    const show = () => Cli.at(cadre.server, folder).run(['show', waiting.id]);
    await until(async () => (await show()).stdout.includes('the throttle crm/f: its limit is reached'));
    await release();
  });
});
