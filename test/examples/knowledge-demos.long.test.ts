// Runs the examples of knowledge and memory: first their teams on one worker, then their demos like a user.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { TestCadre } from 'cadre/testing';
import { assistant } from '../../examples/assistant/cadre.config';
import { answer as answerUser } from '../../examples/assistant/script';
import config, { survey } from '../../examples/researchers/cadre.config';
import { PAGES, answer, listKnownPages, writePage } from '../../examples/researchers/script';
import { modelOfFile } from '../models/scripted';
import { codeBlocks } from '../docs/code-blocks';
import { Cli, ROOT } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const model = modelOfFile();
const sent: string[] = [];
/** Pages whose next request fails. */
const failing = new Set<string>();
const library = createServer(({ url = '' }, response) => {
  const page = url.slice(1);
  if (failing.delete(page)) response.writeHead(503).end();
  else {
    sent.push(page);
    response.end(writePage(page));
  }
});
let team: TestCadre;

beforeAll(async () => {
  await once(library.listen(0, '127.0.0.1'), 'listening');
  process.env['LIBRARY_URL'] = `http://127.0.0.1:${(library.address() as AddressInfo).port}`;
  team = await TestCadre.create({ agents: [...(config.agents ?? []), assistant], tasks: [survey] });
});
afterAll(async () => {
  await team.close();
  library.close().closeAllConnections();
});

async function runSurvey(topic: string, pages: string[]): Promise<string> {
  model.becomes(answer);
  sent.length = 0;
  model.calls.length = 0;
  return (await team.client.start<typeof survey>('survey', { topic, pages })).result();
}

test('later steps see all findings, and each page is read once although its step is retried', async () => {
  const pages = PAGES.slice(0, 4);
  failing.add('lighthouse-3');
  expect(await runSurvey('Lamps', pages)).toBe('A report on 4 lighthouses.');
  expect(failing.size).toBe(0);
  expect(sent.toSorted()).toEqual(pages);
  const prompts = model.calls.map(({ request }) => request).filter(({ turn }) => turn === 1);
  const round = (known: string[]): string[][] => Array.from({ length: 5 }, () => known);
  expect(prompts.map(listKnownPages)).toEqual([...round([]), ...round(pages), pages]);
});

test('each task has its own claims', async () => {
  // The steps of both tasks have the same ids. So a shared claim would show only in the names of the records.
  const listFolders = async (): Promise<Set<string | undefined>> => {
    const folders = new Set<string | undefined>();
    for await (const { name } of team.client.artifacts.listRecords?.('claims') ?? [])
      folders.add(name.split('/')[1]);
    return folders;
  };
  const before = await listFolders();
  expect(await runSurvey('Keepers', PAGES.slice(0, 2))).toBe('A report on 2 lighthouses.');
  expect((await listFolders()).size).toBe(before.size + 1);
});

/** Sends the message in a new thread, and returns the answer. */
async function chat(id: string, text: string): Promise<string> {
  model.becomes(answerUser);
  model.calls.length = 0;
  const thread = team.client.thread(randomUUID(), { agent: 'assistant', context: { user: { id } } });
  return (await thread.send(text)).result();
}

/** Returns the contents of all records in a folder of the artifact store. */
async function readRecords(prefix: string): Promise<string> {
  const { artifacts } = team.client;
  let all = '';
  for await (const { name } of artifacts.listRecords?.(prefix) ?? [])
    all += Buffer.from((await artifacts.recall(name)) ?? []).toString();
  return all;
}

const readRequests = (): string => JSON.stringify(model.calls.map(({ request }) => request.body));

test('remembers a user across threads, shows nothing to another user, and forgets on request', async () => {
  await chat('ada', 'I live in Tromsø.');
  expect(await chat('ada', 'Where do I live?')).toBe('You live in Tromsø.');
  expect(await readRecords('knowledge')).toContain('Tromsø');

  expect(await chat('bob', 'Where do I live?')).toBe('I do not know where you live.');
  expect(readRequests()).not.toContain('Tromsø');

  expect(await chat('ada', 'Forget where I live.')).toBe('I have forgotten it.');
  expect(await readRecords('knowledge')).not.toContain('Tromsø');
  expect(await chat('ada', 'Where do I live?')).toBe('I do not know where you live.');
  expect(readRequests()).not.toContain('Tromsø');
  // The guide names these copies.
  expect(await readRecords('tasks')).toContain('Tromsø');
});

async function runDemo(name: string): Promise<string> {
  const server = await startDevServer();
  try {
    const cli = new Cli(folder, { TEMPORAL_ADDRESS: server.address });
    const { code, stdout } = await cli.spawn(process.execPath, [join(ROOT, 'examples', name, 'demo.js')], {})
      .ended;
    expect({ code, stdout }).toEqual({ code: 0, stdout });
    return stdout;
  } finally {
    await server.stop();
  }
}

/** Returns the output that a guide shows for a command. */
function findOutput(guide: string, command: string): string | undefined {
  const line = `$ ${command}\n`;
  return codeBlocks(`docs/guides/${guide}.md`)
    .find(({ code }) => code.startsWith(line))
    ?.code.slice(line.length);
}

test('the researchers lose no finding and read no page twice, although a worker is killed', async () => {
  const stdout = await runDemo('researchers');
  expect(stdout).toMatch(/kills worker [AB], which runs [34] of/);
  expect(stdout).toMatch(/first-\d +completed on worker [AB], after a retry/);
  expect(stdout.match(/^[✓✗].*/gm)).toEqual([
    '✓ Findings that the first round saw: 0, 0, 0, 0, 0.',
    '✓ Findings that the second round saw: 10, 10, 10, 10, 10.',
    '✓ Findings that the writer saw: 20.',
    '✓ Researchers asked for the same pages, and the claims refused them.',
    '✓ The library sent 20 pages in 20 responses.',
  ]);
}, 300_000);

test('the assistant prints the lines of the guide', async () => {
  expect(await runDemo('assistant')).toBe(findOutput('memory', 'npm run demo:assistant'));
}, 300_000);
