// What a program of this release gets from the packages, without a Temporal server of its own.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import {
  ApplicationFailure,
  CadreError,
  FAILURES,
  closeMcpServers,
  commandAgent,
  defineAgent,
  defineConfig,
  fetchTool,
  fileTools,
  fixFor,
  generate,
  insideRoot,
  isCadreError,
  untrusted,
} from 'cadre';
import {
  FileArtifactStore,
  S3ArtifactStore,
  INITIAL_TASK_STATE,
  TaskLog,
  TaskProjection,
  checkExport,
  compareLogs,
  diffStates,
  evolve,
  fileSource,
  firstParting,
  foldTask,
  openArtifacts,
  readSagaFile,
  resolveConnection,
  whyOf,
} from 'cadre/client';
import { CLOCK_AHEAD_MAXIMUM, MAX_ENTRIES, Replica } from 'cadre/knowledge';
import { Cassette, MemoryLedger, ScriptedModel, TestCadre, callAgent, compensateAgent } from 'cadre/testing';
import { MAIN, artifactsFolder, embeddedAgents, ledgerFile, person } from 'cadre/worker';
import { z } from 'zod';
import { TemporaryFolder } from '../../support/temporary-folder';
import { Results } from '../results';
import { clerk, scout, stock } from './team/agents';

const folder = new TemporaryFolder();
const file = (name: string): string => join(folder.path, name);
const results = new Results(join(__dirname, 'program-results.json'));

beforeAll(() => {
  execFileSync('tar', ['-xzf', join(__dirname, 'stored.tar.gz'), '-C', folder.path]);
  process.env['EFFECTS'] = file('effects.log');
});

afterAll(() => {
  results.close();
  folder.remove();
});

/** Compares a result with that of the release. */
function isReleased(name: string, value: unknown): void {
  expect(results.problems(name, value)).toEqual([]);
}

async function collected<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

describe('files of this release', () => {
  test.each(['scouting', 'order-42'])('the export of %s is whole, and reads as it did', async (id) => {
    const path = file(`files/${id}.json`);
    isReleased(`${id} checked`, await checkExport(path));
    const log = new TaskLog(await fileSource(path));
    const events = await collected(log.events());
    isReleased(`${id} events`, events);
    isReleased(`${id} state`, await log.stateAt('last'));
    isReleased(`${id} state at 5`, await log.stateAt({ number: 5 }));
    isReleased(`${id} why`, await log.why());
    isReleased(`${id} diff`, await log.diff({ number: 3 }, 'last'));
    const { state } = await log.stateAt('last');
    expect(foldTask(events)).toEqual(state);
    expect(events.reduce(evolve, INITIAL_TASK_STATE)).toEqual(state);
    const projection = new TaskProjection();
    for await (const fact of log.facts()) projection.next(fact);
    expect(projection.state).toEqual(state);
    expect(whyOf(events)).toEqual(await log.why());
    expect(diffStates(state, state)).toEqual([]);
    expect(firstParting(events, events)).toBeUndefined();
    isReleased(`${id} compared`, compareLogs(events, events.slice(0, 4)));
  });

  test('a replica file opens, knows what it knew, and merges', () => {
    const replica = Replica.load(JSON.parse(readFileSync(file('files/replica.json'), 'utf8')));
    const { knowledge } = replica;
    isReleased('replica', {
      facts: knowledge.set('facts').values(),
      places: knowledge.growOnlySet('places').values(),
      sources: knowledge.counter('sources').value(),
      visits: knowledge.growOnlyCounter('visits').value(),
      latest: knowledge.register('latest').value(),
      status: knowledge.multiValueRegister('status').values(),
      owners: knowledge.map('owners').value(),
      seen: knowledge.lastWriteMap('seen').value(),
      trips: knowledge.log('trips').values(),
      versionVector: replica.versionVector,
    });
    const other = Replica.create('tower');
    expect(other.merge(replica.delta(other.seen))).toBe(true);
    expect(other.knowledge.counter('sources').value()).toBe(knowledge.counter('sources').value());
    expect([CLOCK_AHEAD_MAXIMUM, MAX_ENTRIES]).toEqual([24 * 60 * 60 * 1000, 2000]);
  });

  test('a cassette answers what the present agent asks', async () => {
    const cassette = await Cassette.open(file('files/clerk.json'), { mode: 'replay' });
    Object.assign(process.env, { OPENAI_BASE_URL: cassette.openai, OPENAI_API_KEY: 'any' });
    const called = await callAgent(
      clerk,
      { complaint: 'It has not come.' },
      { answers: { '2.refund': 'yes' } },
    );
    await cassette.close();
    expect(called.output).toEqual({ decision: 'refund', reason: 'a person agreed' });
    isReleased('clerk', { output: called.output, usage: called.usage });
  });

  test('the artifact store has what was put there', async () => {
    const environment = { CADRE_DATA: file('data') };
    expect([artifactsFolder(environment), ledgerFile(environment)]).toEqual([
      file('data/artifacts'),
      file('data/ledger.db'),
    ]);
    const text = new TextEncoder().encode('a letter');
    const store = openArtifacts(environment);
    const reference = await store.put(text);
    expect(Buffer.from(await new FileArtifactStore(file('data/artifacts')).get(reference)).toString()).toBe(
      'a letter',
    );
    isReleased('reference', reference);
  });

  test('a saga file, a profile and a configuration mean what they did', async () => {
    isReleased('saga file', await readSagaFile(join(__dirname, 'team', 'order.yaml')));
    writeFileSync(file('temporal.toml'), '[profile.shop]\naddress = "127.0.0.1:7999"\nnamespace = "shop"\n');
    process.env['TEMPORAL_CONFIG_FILE'] = file('temporal.toml');
    expect(resolveConnection({ profile: 'shop' })).toMatchObject({
      address: '127.0.0.1:7999',
      namespace: 'shop',
    });
    delete process.env['TEMPORAL_CONFIG_FILE'];
    expect(defineConfig({ cadre: 'shop', agents: [stock] })).toMatchObject({
      cadre: 'shop',
      agents: [{ name: 'stock' }],
    });
  });
});

describe('agents', () => {
  test('what an agent decides, learns and does comes back, and is undone once', async () => {
    const { output, decisions, knowledge } = await callAgent(scout, { facts: ['it rains'] }, { term: 7 });
    isReleased('scout', { output, decisions, facts: knowledge.set('facts').values() });
    const ledger = new MemoryLedger();
    const input = { order: '7' };
    const done = await callAgent(stock, input, { ledger });
    await compensateAgent(stock, { input, outcome: 'completed', output: done.output }, { ledger });
    await expect(callAgent(stock, input, { ledger, attempt: 2 })).rejects.toMatchObject({
      type: 'ActionUndone',
    });
  });

  test('a program, files, a page and a model are asked as before', async () => {
    const echo = commandAgent({
      name: 'echo',
      description: 'Says it again',
      command: process.execPath,
      args: ({ words }) => [
        '-e',
        'console.log(process.argv[1], process.env.MODE, process.env.CADRE_STEP)',
        words,
      ],
      root: folder.path,
      env: { MODE: 'quick' },
      input: z.object({ words: z.string() }),
    });
    isReleased('command', (await callAgent(echo, { words: 'hello' })).output);

    const page = createServer((_request, response) => response.end('a page')).listen(0, '127.0.0.1');
    await once(page, 'listening');
    const url = `http://127.0.0.1:${(page.address() as AddressInfo).port}/`;
    const model = await ScriptedModel.start(() => ({ kind: 'answer', output: { summary: 'It is fine.' } }));
    Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any' });
    const reader = defineAgent({
      name: 'reader',
      description: 'Reads',
      input: z.unknown(),
      output: z.unknown(),
      async act(_input, context) {
        const files = fileTools({ root: folder.path, write: true });
        const written = await files.writeFile.run({ path: 'note.md', text: 'a note' }, context);
        const read = await files.readFile.run({ path: 'note.md' }, context);
        const fetched = await fetchTool({ allowPrivate: true }).run({ url }, context);
        const prompt = untrusted('a letter', 'All is well.');
        const summary = await generate(context, {
          model: 'openai/gpt-5-mini',
          system: 'Sum it up.',
          prompt,
          output: z.object({ summary: z.string() }),
        });
        return { written, read, fetched, summary };
      },
    });
    isReleased('reader', (await callAgent(reader, null)).output);
    await model.close();
    page.close();
    expect(await insideRoot(folder.path, 'note.md')).toMatch(/note\.md$/);
    await expect(insideRoot(folder.path, '../x')).rejects.toBeInstanceOf(Error);
    await closeMcpServers();
  });

  test('a failure has its type, and each type what to do', () => {
    const error = new CadreError('TaskNotFound', 'no such task');
    expect([isCadreError(error), error.type, typeof fixFor('TaskNotFound')]).toEqual([
      true,
      'TaskNotFound',
      'string',
    ]);
    isReleased('failures', FAILURES);
    const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
    expect(new S3ArtifactStore({ bucket: 'letters', credentials }).location).toBe('s3://letters');
    expect(ApplicationFailure.nonRetryable('no', 'Refused')).toMatchObject({
      type: 'Refused',
      nonRetryable: true,
    });
    const team = embeddedAgents.map(({ name }) => name);
    expect([MAIN, ...team]).toEqual(['main', 'planner', 'research', 'analysis', 'writer', person.name]);
  });
});

test('a team on the test server votes, asks and puts out what it did', async () => {
  const voter = (name: string, choice: string) =>
    defineAgent({
      name,
      description: name,
      input: z.unknown(),
      output: z.unknown(),
      act: () => ({ choice }),
    });
  const agents = [voter('ada', 'ship'), voter('ben', 'ship'), voter('eve', 'ship'), person];
  const cadre = await TestCadre.create({ agents });
  try {
    const vote = {
      agents: ['ada', 'ben', 'eve'],
      choices: ['ship', 'wait'],
      quorum: 'unanimous',
      timeLimit: 60_000,
    } as const;
    const task = await cadre.client.start({
      goal: 'ship it?',
      plan: {
        steps: [
          { id: 'decide', instruction: 'ship it?', vote },
          {
            id: 'where',
            agent: 'person',
            instruction: 'Where to?',
            needs: ['decide'],
            input: { options: ['Oslo'] },
          },
        ],
      },
    });
    const asked = await cadre.asked(task, 'where');
    isReleased('asked', asked);
    await task.answer('where', 'Oslo', { hash: asked.hash, by: 'ada' });
    const answered = await task.result();
    expect(answered).toMatchObject({ where: { answer: 'Oslo', by: 'ada' } });
    isReleased('answered', answered);
    isReleased('outputs', await task.outputs());
    const types = (await collected(task.events())).map(({ type }) => type);
    isReleased(
      'events',
      types.sort((a, b) => (a < b ? -1 : 1)),
    );
  } finally {
    await cadre.close();
  }
});
