// Commands and the page, with keys that are only in the configuration.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cli } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { storedText } from '../../support/encryption';
import { TemporaryFolder } from '../../support/temporary-folder';
import { key } from './stage';

jest.setTimeout(400_000);

const folder = new TemporaryFolder();
const configWith = (keys: string): string => `
  const { defineAgent, defineTask } = require('cadre');
  const { z } = require('zod');
  const pad = defineAgent({ name: 'pad', description: 'pads', input: z.string(), output: z.string(),
    act: (text, { once }) => once(text, () => text.padEnd(300000)) });
  const say = defineTask({ name: 'say', description: 'says', input: z.object({ text: z.string() }),
    run: async ({ text }, { call }) => (await call(pad, text)).trim() });
  module.exports = { agents: [pad], tasks: [say], ${keys} };`;
const READERS = [
  ['cost'],
  ['cost', 'first'],
  ['list'],
  ['show', 'first'],
  ['log', 'first'],
  ['log', 'first.json'],
];
const PAGE_READERS = { tasks: {}, cost: { by: 'agent' }, feed: { id: 'first', after: 0 } };
let server: DevServer;
let cli: Cli;

beforeAll(async () => {
  server = await startDevServer();
  folder.install('zod');
  folder.write('cadre.config.js', configWith(`encryptionKeys: () => '${key('one', 1)}'`));
  folder.write('wrong.js', configWith(`encryptionKeys: '${key('one', 2)}'`));
  folder.write('missing.js', configWith(''));
  folder.write('rows.jsonl', '{"text":"concealed-row"}\n');
  cli = Cli.at(server, folder);
  await cli.run(['run', 'say', '--text', 'concealed-text', '--id', 'first']);
  await cli.shell('$CADRE export first > first.json');
});
afterAll(async () => {
  await cli.stop();
  await server.stop();
  folder.remove();
});

/** Returns the output of each command and of each function of the page. */
async function readAll(config: string): Promise<[reader: string, output: string][]> {
  const outputs: [string, string][] = [];
  for (const args of READERS)
    outputs.push([args.join(' '), (await cli.run([...args, '--config', config, '--json'])).stdout]);
  const ui = cli.start(['ui', '--config', config]);
  const [origin, token] = (await ui.says(/http:\S+#token=\S+(?=\n)/)).split('/#token=');
  for (const [name, request] of Object.entries(PAGE_READERS)) {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const response = await fetch(`${origin}/api/${name}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(request),
    });
    outputs.push([`page ${name}`, await response.text()]);
  }
  ui.kill('SIGINT');
  await ui.ended;
  return outputs;
}

test('tasks and batches store no user text, and all readers decrypt', async () => {
  expect(await cli.run(['batch', 'rows.jsonl', '--task', 'say'])).toMatchObject({ code: 0 });
  expect(readFileSync(join(folder.path, 'rows.jsonl.results.jsonl'), 'utf8')).toContain('concealed-row');
  expect(storedText(join(folder.path, 'data')).match(/concealed-[a-z]+/g)).toBeNull();
  const outputs = await readAll('cadre.config.js');
  expect(outputs.filter(([, output]) => /"error"|"fix"|^$/.test(output))).toEqual([]);
  expect(
    outputs.filter(([name, output]) => !/cost/.test(name) && !output.includes('concealed-text')),
  ).toEqual([]);
});

test.each(['wrong.js', 'missing.js'])('all readers report the key with %s', async (config) => {
  const outputs = await readAll(config);
  expect(outputs.filter(([, output]) => !output.includes('EncryptionKeyMissing'))).toEqual([]);
});
