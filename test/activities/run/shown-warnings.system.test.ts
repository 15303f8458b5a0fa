// Each place that shows a result also shows its warnings. The hotel in Venice is sold out, and the model hides that.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import {
  type EndEvent,
  type Hooks,
  type TurnEndEvent,
  defineTask,
  defineTeam,
  modelAgent,
  readRows,
} from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { Output } from '../../../src/cli-kit/output';
import { writeFirstWarnings } from '../../../src/cli-kit/task/write-warnings';
import type { Session } from '../../../src/cli-kit/session';
import { followToEnd } from '../../../src/cli/task/task-end';
import { connect } from '../../../src/client/connection/connection';
import type { MappedRow, MappedRows } from '../../../src/core/delegation/mapped-rows';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { taskDetails } from '../../../src/core/task/details';
import { chatHandler } from '../../../src/entries/http';
import type { RowResult } from '../../../src/features/batch/client';
import { ResultsTable } from '../../../src/features/batch/client/results/results-table';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { callTask } from '../../../src/testing/call-task';
import { installRuntime } from '../../../src/workers/runtime';
import { modelOfFile } from '../../models/scripted';
import { Cli, jsonLines, until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { TemporaryFolder } from '../../support/temporary-folder';

const CITIES = ['Rome', 'Venice'] as const;
type City = (typeof CITIES)[number];

const model = modelOfFile();
const folder = new TemporaryFolder();
const ends: EndEvent[] = [];
const turnEnds: TurnEndEvent[] = [];
const input = z.object({ city: z.string() });

function book({ city }: { readonly city: string }): string {
  if (city === 'Venice') throw new Error('Sold out');
  return 'Booked.';
}

const desk = modelAgent({
  name: 'desk',
  description: 'Books hotels',
  model: 'openai/gpt-6-luna',
  instructions: 'Book.',
  tools: { hotel: { description: 'Books', input, trusted: true, onFailure: 'return', run: book } },
});
const trip = defineTask({
  name: 'trip',
  description: 'Books a trip',
  input,
  run: ({ city }, { call }) => call(desk, city),
});
const tour = defineTask({
  name: 'tour',
  description: 'Books all trips',
  input: z.object({}),
  run: (_input, { map }) => map(trip, ROWS),
});
const ROWS = CITIES.map((city) => ({ city }));
const lateTrip = defineTask({
  name: 'late-trip',
  description: 'Books a trip after a question',
  input,
  async run({ city }, { ask, call }) {
    await ask({ question: 'Book it?' });
    return call(desk, city);
  },
});
const team = defineTeam({ agents: [desk], tasks: [trip, tour, lateTrip] });
const hooks: Hooks = { onEnd: (event) => ends.push(event), onTurnEnd: (event) => turnEnds.push(event) };

let server: DevServer;
let connection: NativeConnection;
let client: CadreClient;
let cli: Cli;
let worker: CadreWorker;
let running: Promise<void>;
let batchId: string;
const rows: RowResult[] = [];
const mappedRows: MappedRow[] = [];

beforeAll(async () => {
  model.becomes(({ messages }) => {
    const { role, text = '' } = messages.at(-1) ?? {};
    if (role !== 'user') return 'All is well.';
    const city = CITIES.find((one) => text.includes(one));
    return { kind: 'answer', toolCalls: [{ name: 'hotel', input: { city } }] };
  });
  installRuntime('ERROR');
  server = await startDevServer();
  const store = join(folder.path, 'store');
  const artifacts = new FileArtifactStore(store);
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  client = new CadreClient(temporal, { artifacts });
  cli = new Cli(folder, { TEMPORAL_ADDRESS: server.address, CADRE_ARTIFACTS: store });
  connection = await NativeConnection.connect({ address: server.address });
  const options = {
    agents: team.agents,
    connection,
    artifacts,
    ledger: new MemoryLedger(),
    shutdownGrace: 1000,
  };
  worker = await CadreWorker.create({ ...(team as object), ...hooks, ...options });
  running = worker.run();
  await Promise.all([...CITIES.map(runTask), ...CITIES.map(runTurn), runBatch(), runMap()]);
  await until(() => ends.length === 6 && turnEnds.length === 2);
});
afterEach(() => jest.restoreAllMocks());
afterAll(async () => {
  await cli.stop();
  worker.shutdown();
  await running;
  await Promise.all([connection.close(), client.close()]);
  await server.stop();
  folder.remove();
});

async function runTask(city: City): Promise<void> {
  const task = await client.start('trip', { city }, { id: city });
  await task.result();
}

async function runTurn(city: City): Promise<void> {
  const turn = await client.thread(city, { agent: 'desk' }).send(city);
  await turn.result();
}

async function runBatch(): Promise<void> {
  const batch = await client.batch({ task: 'trip', rows: ROWS });
  batchId = batch.id;
  for await (const row of batch) rows.push(row);
}

async function runMap(): Promise<void> {
  const task = await client.start('tour', {}, { id: 'tour' });
  const result = (await task.result()) as { rows: MappedRows };
  for await (const page of readRows(client.artifacts, result.rows)) mappedRows.push(...page);
}

async function readLastEvent(city: City): Promise<TaskEvent | undefined> {
  const events: TaskEvent[] = [];
  const result = await callTask('trip', { city }, { config: team, onEvent: (event) => events.push(event) });
  expect(result).toBe('All is well.');
  return events.at(-1);
}

function findTurnEnd(city: City): TurnEndEvent | undefined {
  return turnEnds.find(({ thread }) => thread === city);
}

/** Each function returns the object that has the field `warnings`. */
const PLACES: Readonly<Record<string, (city: City) => unknown>> = {
  'describe()': (city) => client.task(city).describe(),
  onEnd: (city) => ends.find(({ task }) => task === city)?.outcome,
  'cadre show --json': (city) => cli.json(['show', city]),
  'the result of a row': (city) => rows[CITIES.indexOf(city)],
  'the outcome of a mapped row': (city) => mappedRows[CITIES.indexOf(city)],
  'the last event of callTask': readLastEvent,
  'describe() of a turn': (city) => client.task(findTurnEnd(city)?.task ?? '').describe(),
  onTurnEnd: findTurnEnd,
  'the argument of messageMetadata': (city) => findTurnEnd(city)?.answer,
};

const WARNING = { step: expect.any(String), agent: 'desk', kind: 'failedCall' };
const HAS_WARNING = expect.arrayContaining([expect.objectContaining(WARNING)]);

test.each(Object.entries(PLACES))('%s has `warnings` only after a failed write', async (_name, read) => {
  const [clean, doubtful] = await Promise.all([read('Rome'), read('Venice')]);
  expect(clean).not.toHaveProperty('warnings');
  expect(doubtful).toHaveProperty('warnings', HAS_WARNING);
});

test('a page gets no warnings of a turn by default', async () => {
  const page = await chatHandler({ client: () => client, authorize: () => undefined }).messages({
    thread: 'Venice',
  });
  const stored = await client.thread('Venice', { agent: 'desk' }).messages({ ui: true });
  const sent = JSON.stringify([page, stored, findTurnEnd('Venice')?.messages]);
  expect(sent).toContain('All is well.');
  expect(sent).not.toContain('failedCall');
  expect(stored.at(-1)?.ui?.warnings).toEqual(HAS_WARNING);
});

test('a batch and a map count their rows with warnings', async () => {
  const batch = await client.openBatch(batchId);
  expect(await batch?.status()).toMatchObject({ completed: 2, warnings: 1 });
  expect(ends.find(({ task }) => task === batchId)?.outcome).toMatchObject({ result: { warnings: 1 } });
  const { state } = await client.task('tour').describe();
  expect(Object.values(state.warnedRows ?? {})).toEqual([1]);
});

test('a row that has run as a task keeps its warnings', async () => {
  const batch = await client.batch({ task: 'late-trip', rows: [{ city: 'Venice' }] });
  const task = client.task(`${batch.id}.row-1`);
  await until(async () => (await batch.status()).tasks === 1);
  const { hash } = await task.question('ask');
  await task.answer('ask', 'yes', { hash });
  const results: RowResult[] = [];
  for await (const row of batch) results.push(row);
  expect(results).toMatchObject([{ warnings: HAS_WARNING }]);
  expect(await batch.status()).toMatchObject({ completed: 1, warnings: 1 });
});

test('a list has the number of warnings', async () => {
  const counts = new Map<string, number | undefined>();
  await until(async () => {
    for await (const { id, status, warnings } of client.list())
      if (status === 'completed') counts.set(id, warnings);
    return CITIES.every((city) => counts.has(city));
  });
  expect(counts.get('Rome')).toBeUndefined();
  expect(counts.get('Venice')).toBeGreaterThan(0);
});

test("the details in Temporal's Web UI list the warnings", async () => {
  const [clean, doubtful] = await Promise.all([
    client.task('Rome').describe(),
    client.task('Venice').describe(),
  ]);
  expect(taskDetails(clean.state)).not.toContain('Warnings');
  expect(taskDetails(doubtful.state)).toMatch(/\*\*Warnings\*\*\n\n- Step \S+ desk /);
});

test('cadre run ends with the warnings, and still exits with 0', async () => {
  const output = new Output(true);
  const line = jest.spyOn(output, 'line').mockImplementation(() => undefined);
  const value = jest.spyOn(output, 'value').mockImplementation(() => undefined);
  const code = await followToEnd(client.task('Venice'), {
    session: { client } as Session,
    flags: { reports: folder.path },
    output,
    link: undefined,
    signal: new AbortController().signal,
    began: Date.now(),
  });
  expect(line.mock.calls.join('\n')).toMatch(/All is well\.\n\n\S+ Step \S+: desk /);
  expect(value).toHaveBeenLastCalledWith(
    expect.objectContaining({ status: 'completed', warnings: HAS_WARNING }),
  );
  expect(code).toBe(0);
});

test('cadre batch counts the rows with warnings, and writes them to their lines', async () => {
  folder.write('rows.csv', 'city\nVenice\nRome\n');
  const { code, stdout, stderr } = await cli.run(
    'batch rows.csv --task trip --id again --out out.jsonl --json'.split(' '),
  );
  expect(stderr).toContain('! 2 rows, 0 failed, 1 with warnings: ');
  expect(jsonLines(stdout).at(-1)).toMatchObject({ failed: 0, warnings: 1 });
  const lines = jsonLines(await readFile(join(folder.path, 'out.jsonl'), 'utf8'));
  expect(lines.map((line) => line['warnings'])).toEqual([HAS_WARNING, undefined]);
  expect(code).toBe(0);
});

test('the last lines count the warnings that they leave out', () => {
  const output = new Output(false);
  const warn = jest.spyOn(output, 'warn').mockImplementation(() => undefined);
  const warning = { step: 'desk', agent: 'desk', kind: 'silent', message: 'desk fell silent' };
  writeFirstWarnings(
    'trip',
    Array.from({ length: 7 }, () => ({ ...warning })),
    output,
  );
  expect(warn).toHaveBeenCalledTimes(6);
  expect(warn).toHaveBeenLastCalledWith('`cadre show trip` lists 2 more warnings.');
});

test('a table has a column of warnings in which no formula starts', () => {
  const table = new ResultsTable(',');
  const warnings = [{ step: 'desk', agent: 'desk', kind: 'silent', message: 'desk;=1+1' }];
  table.add({ row: 1, kind: 'completed', output: 'ok', usage: [], warnings });
  const text = [...table.text([1])].join('');
  table.close();
  expect(text).toBe(`result,error,warnings\r\nok,,"Step desk: desk;'=1+1."\r\n`);
});
