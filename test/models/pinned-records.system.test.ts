// Pins the request bytes and the stored records of an agent with every option, across a restart of its worker.
// After a deliberate change, update the pins with `npm test -- test/models/pinned-records.system.test.ts -u`, and read the diff.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import { ToolLoopAgent, stepCountIs } from 'ai';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../src';
import { CadreClient } from '../../src/assembly/cadre-client';
import { CadreWorker } from '../../src/assembly/cadre-worker';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { connect } from '../../src/client/connection/connection';
import { idempotencyKey } from '../../src/core/attempt/envelope';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { MemoryLedger } from '../../src/storage/ledger/memory-ledger';
import { StepInbox } from '../../src/storage/step-inbox';
import { ScriptedModel, type ScriptedReply } from '../../src/testing';
import { withoutBreakpoints } from '../../src/testing/without-breakpoints';
import { installRuntime } from '../../src/workers/runtime';
import { until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';

const WAIT = 60_000;

type Body = Readonly<Record<string, unknown>>;

let requests: Body[];
let effects: string[];
let records: Map<string, string>;
let moves: (ScriptedReply | (() => Promise<ScriptedReply>))[];

/** Keeps each record of a call, with the content that the store has accepted. */
class WatchedStore extends FileArtifactStore {
  override async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const stored = await super.record(name, content);
    if (/(^|\/)calls\//.test(name)) records.set(name, Buffer.from(stored).toString());
    return stored;
  }
}

/** A model numbers its answers, so each agent gets its own. */
const makeModel = () =>
  ScriptedModel.imitate('openai/gpt-6-luna', async ({ body }) => {
    requests.push(withoutBreakpoints(body));
    const move = moves.shift() ?? 'No move is left.';
    const reply = typeof move === 'function' ? await move() : move;
    const answer = typeof reply === 'string' ? ({ kind: 'answer', text: reply } as const) : reply;
    return answer.kind === 'answer' ? { ...answer, usage: { inputTokens: 100, outputTokens: 10 } } : answer;
  });
const use = (name: string, input: object = { what: name }): ScriptedReply => ({
  kind: 'answer',
  toolCalls: [{ id: `call_${name}`, name, input }],
});

const input = z.object({ what: z.string() });
const apply = ({ what }: { what: string }): string => (effects.push(what), `${what} is done`);
const compensate = (): void => undefined;
const common = { description: 'For tests', input, trusted: true } as const;
// The notes of the board are untrusted. Only `pay` asks a person.
const writes = { trusted: true, allowWritesAfterUntrusted: true } as const;

const hotel = defineAgent({
  ...common,
  name: 'hotel',
  output: z.string(),
  act: async (given, { board }) => (await board.post('The hotel has a pool'), apply(given)),
  compensate,
});
const research = defineTask({
  description: 'For tests',
  input,
  name: 'research',
  // A job that ends would start another turn.
  run: (_given, { receive }) => receive('never'),
});
const options = {
  description: 'Plans a trip',
  board: true,
  memory: { per: 'user' },
  workspace: true,
  agents: [
    { agent: hotel, allowWritesAfterUntrusted: true },
    { agent: research, background: true, allowWritesAfterUntrusted: true },
  ],
  calls: { seat: 1, look: { max: 2 } },
  check: (answer: unknown) => (answer === 'Booked.' ? undefined : 'Say "Booked."'),
  policy: { retry: { initialInterval: 10 } },
} as const;
const own = modelAgent({
  ...options,
  name: 'own',
  model: makeModel(),
  instructions: 'Plan the trip.',
  tools: {
    look: { ...common, effect: 'read', run: () => 'A train leaves at nine' },
    mail: { ...common, ...writes, run: apply },
    pay: { ...common, approval: true, run: apply },
    seat: { ...common, ...writes, run: apply, compensate },
  },
});
const wrapped = modelAgent({
  ...options,
  name: 'wrapped',
  rights: {
    look: { effect: 'read', trusted: true },
    mail: writes,
    pay: { trusted: true, approval: true },
    seat: { ...writes, compensate },
  },
  agent: new ToolLoopAgent({
    model: makeModel(),
    instructions: 'Plan the trip.',
    stopWhen: stepCountIs(20),
    tools: {
      look: { inputSchema: input, execute: () => 'A train leaves at nine' },
      mail: { inputSchema: input, execute: apply },
      pay: { inputSchema: input, execute: apply },
      seat: { inputSchema: input, execute: apply },
    },
  }),
});

let server: DevServer;
let folder: string;
let connection: NativeConnection;
let client: CadreClient;
let stopWorker: () => Promise<void>;
const ledger = new MemoryLedger();

async function startWorker(): Promise<void> {
  const { agents, tasks } = defineTeam({ agents: [own, wrapped], tasks: [research] });
  const artifacts = new WatchedStore(folder);
  const worker = await CadreWorker.create({
    connection,
    agents,
    tasks,
    artifacts,
    ledger,
    shutdownGrace: 1000,
  });
  const running = worker.run();
  stopWorker = () => (worker.shutdown(), running);
}

beforeAll(async () => {
  installRuntime('ERROR');
  server = await startDevServer();
  folder = await mkdtemp(join(tmpdir(), 'cadre-pinned-'));
  const { address, namespace } = server;
  const artifacts = new FileArtifactStore(folder);
  client = new CadreClient(await connect({ address, namespace, configured: true }), { artifacts });
  connection = await NativeConnection.connect({ address });
  await startWorker();
});
afterAll(async () => {
  await stopWorker();
  await connection.close();
  await client.temporal.connection.close();
  await server.stop();
  await rm(folder, { recursive: true, force: true });
});

/** Steers the turn, and returns when the text is stored. `say` itself returns only after the model call. */
async function steer(turn: TaskHandle<unknown>, text: string): Promise<void> {
  const { root } = (await turn.describe()).state;
  const { texts } = new StepInbox(client.artifacts, idempotencyKey({ root, step: 'answer', kind: 'act' }));
  void turn.say(text, { id: 'steered' }).catch(() => undefined);
  await until(async () => (await texts.read()).length > 0, WAIT);
}

/** The values that differ between runs: times, random ids, and hashes of values that contain the id of the run. */
const VARYING = [
  /\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g,
  /(?<="(at|ms|scheduled)":)[\d.]+/g,
  /(?<="(timestamp|artifact|workspace)":")[^"]+/g,
  /(?<="by":")[0-9a-f]{8}(?=")/g,
  /(?<="streamed":\{"id":"|untrusted id=\\")[0-9a-f]{16}/g,
  /(?<=job-[0-9a-f]{32}-|"result":"|"same":\[")[0-9a-f]{12}\b/g,
];

function maskVarying(text: string): string {
  // The key of a file tool's call contains the version of the workspace.
  const keys = text.match(/[0-9a-f]{64}(?=","kind":"tool","name":"\w+_file")/g) ?? [];
  return [...VARYING, ...keys].reduce<string>((masked, pattern) => masked.replaceAll(pattern, '*'), text);
}

/** The Responses API takes an answer as a string or as a list of parts. The provider's package chooses the form. */
function toLongForm(item: { readonly role?: string; readonly content?: unknown }): object {
  const { role, content: text } = item;
  return role === 'assistant' && typeof text === 'string'
    ? { ...item, content: [{ type: 'output_text', text }] }
    : item;
}

/** Prints a request without the fields and the list items that the previous request has at the same position. */
function formatRequest(body: Body, index: number, all: readonly Body[]): string {
  const listLines = (one: Body = {}): string[] =>
    Object.entries(one).flatMap(([field, value]) =>
      Array.isArray(value)
        ? [
            `${field}.length ${value.length}`,
            ...value.map((item, at) => `${field}[${at}] ${JSON.stringify(toLongForm(item))}`),
          ]
        : [`${field} ${JSON.stringify(value)}`],
    );
  const previous = new Set(listLines(all[index - 1]));
  const changed = listLines(body).filter((line) => !previous.has(line));
  return [`request ${index + 1}: ${Object.keys(body).join(' ')}`, ...changed].join('\n  ');
}

/** Prints the records by journal, in the order of their writes. */
function formatRecords(): string {
  return [...new Set([...records.keys()].map(dirname))]
    .flatMap((journal) => [
      journal.replace(/[0-9a-f]{64}$/, 'ACTION'),
      ...[...records].flatMap(([name, text]) =>
        dirname(name) === journal ? `  ${basename(name)} ${text}` : [],
      ),
    ])
    .join('\n');
}

test.each(['own', 'wrapped'])('the requests and records of the agent "%s" stay the same', async (agent) => {
  [requests, effects, records] = [[], [], new Map()];
  let turn: Promise<TaskHandle<unknown>> | undefined;
  moves = [
    async () => (await steer(await (turn as Promise<TaskHandle<unknown>>), 'Go by train.'), use('look')),
    use('remember', { fact: 'Ada likes trains' }),
    use('write_file', { path: 'plan.txt', content: 'By train' }),
    use('read_file', { path: 'plan.txt' }),
    use('postNote', { text: 'I book the train' }),
    use('mail'),
    { kind: 'error', status: 500 },
    use('hotel'),
    use('pay'),
    use('research'),
    'It is too early for this answer.',
    use('seat'),
    'The check refuses this answer.',
    'Booked.',
  ];
  // A type test declares another type for `user`.
  const context = { user: agent } as never;
  turn = client.thread(agent, { agent, context }).send('Book my trip.', { id: 'first' });
  const task = await turn;

  await until(async () => (await task.describe()).state.phase.kind === 'awaitingAnswer', WAIT);
  await stopWorker();
  await startWorker();
  await task.answer('answer', 'yes', { hash: (await task.question('answer')).hash });

  expect(await task.result()).toBe('Booked.');
  expect(effects).toEqual(['mail', 'hotel', 'pay', 'seat']);
  expect(moves).toEqual([]);
  expect(maskVarying(requests.map(formatRequest).join('\n'))).toMatchSnapshot('requests');
  expect(maskVarying(formatRecords())).toMatchSnapshot('records');
});
