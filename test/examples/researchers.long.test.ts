// Runs the researchers on a few pages. knowledge-demos.long.test.ts has all pages, two workers and a kill.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { TestCadre } from 'cadre/testing';
import config, { survey } from '../../examples/researchers/cadre.config';
import { PAGES, answer, listKnownPages, writePage } from '../../examples/researchers/script';
import { modelOfFile } from '../models/scripted';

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
  team = await TestCadre.create({ agents: config.agents ?? [], tasks: [survey] });
  model.becomes(answer);
});
afterAll(async () => {
  await team.close();
  library.close().closeAllConnections();
});

async function runSurvey(topic: string, pages: string[]): Promise<string> {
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
