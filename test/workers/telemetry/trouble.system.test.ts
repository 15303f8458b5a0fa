// The warnings of a worker about outages and failed attempts.
import { Runtime } from '@temporalio/worker';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { modelAgent } from '../../../src/models/model-agent';
import { pollUntil } from '../../../src/util/waiting';
import { modelOfFile } from '../../models/scripted';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

type Entry = Record<string, unknown> & { message: string };

const PROMPT = 'canary-prompt';
const model = modelOfFile();
const entries: Entry[] = [];
const about = (text: string): Entry[] => entries.filter((entry) => JSON.stringify(entry).includes(text));
const untilLogged = (text: string): Promise<boolean> =>
  pollUntil(() => about(text).length > 0, { interval: 20, timeLimit: 30_000 });

const writer = modelAgent({
  name: 'writer',
  description: 'Writes',
  instructions: 'Write.',
  model: ['openai/gpt-6-luna', 'openai/gpt-5.4', 'openai/gpt-6-sol'],
});
const reader = modelAgent({
  name: 'reader',
  description: 'Reads',
  instructions: 'Read.',
  model: 'openai/gpt-6-sol',
  mcp: { files: { command: 'no-such-program', tools: 'all' } },
  policy: { retry: { maximumAttempts: 2, initialInterval: 1 } },
});
const late = defineAgent({
  name: 'late',
  description: 'Fails after its time limit',
  input: z.string(),
  output: z.string(),
  policy: { startToClose: '1 second', retry: { maximumAttempts: 1 } },
  async act() {
    await untilLogged('An attempt has timed out');
    throw new Error('Too late');
  },
});
const busy = defineAgent({
  name: 'busy',
  description: 'Fails once',
  input: z.string(),
  output: z.string(),
  policy: { retry: { initialInterval: 1 } },
  act(input, { attempt }) {
    if (attempt === 1) throw new Error('Busy');
    return input;
  },
});
const agents = [writer, reader, late, busy];
const tasks = agents.map((agent) =>
  defineTask({
    name: `ask-${agent.name}`,
    description: 'Asks',
    input: z.object({}),
    run: (_input, { call }) => call(agent as typeof busy, PROMPT),
  }),
);
let cadre: ServerCadre;

async function ask(agent: string): Promise<unknown> {
  return (await cadre.client.start(`ask-${agent}`, {})).result();
}

beforeAll(async () => {
  cadre = await startServerCadre(agents, { tasks });
  const { logger } = Runtime.instance();
  const note = (message: string, attributes?: object): void => void entries.push({ ...attributes, message });
  jest.spyOn(logger, 'warn').mockImplementation(note);
  jest.spyOn(logger, 'log').mockImplementation((level, message, attributes) => {
    if (level === 'WARN') note(message, attributes);
  });
}, 120_000);
afterAll(async () => {
  await cadre.close();
  jest.restoreAllMocks();
});

test('a refused key and a model that is down are logged once, without the words of the provider', async () => {
  const statuses: Record<string, number> = { 'gpt-6-luna': 401, 'gpt-5.4': 503 };
  model.becomes(({ body }) => {
    const status = statuses[String(body['model'])];
    return status === undefined ? 'Done.' : { kind: 'error', status, message: `No: ${PROMPT}` };
  });
  for (let task = 0; task < 2; task += 1) expect(await ask('writer')).toBe('Done.');
  expect(about('model openai/')).toEqual([
    { message: expect.stringMatching(/^The key for the model openai\/gpt-6-luna does not work: status 401/) },
    { message: expect.stringMatching(/^The model openai\/gpt-5.4 does not work: status 503/) },
  ]);
  expect(about(PROMPT)).toEqual([]);
});

test('an MCP server that cannot start is logged once, and each attempt with its step', async () => {
  await expect(ask('reader')).rejects.toThrow('cannot be reached');
  expect(about('The MCP server \\"files\\" does not work: ENOENT')).toHaveLength(1);
  const failed = { message: 'Activity failed', step: 'reader' };
  expect(about('"activityType":"reader"')).toMatchObject([failed, failed]);
});

test('an attempt that exceeds its time limit is logged with its step', async () => {
  await expect(ask('late')).rejects.toThrow('Timed out');
  await untilLogged('"activityType":"late"');
  expect(about('"activityType":"late"')).toMatchObject([
    { message: 'An attempt has timed out', step: 'late' },
  ]);
});

test('a failed attempt of a row is logged, even if its retry succeeds', async () => {
  const batch = await cadre.client.batch({ task: 'ask-busy', rows: [{}], id: 'rows' });
  for await (const { kind } of batch) expect(kind).toBe('completed');
  expect(about('An attempt of a row failed')).toMatchObject([
    { task: 'rows.row-1', step: 'busy', attempt: 1 },
  ]);
});
