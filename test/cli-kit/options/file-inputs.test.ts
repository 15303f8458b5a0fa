// Every kind of file that a user gives to Cadre, as editors and Windows programs save it.
import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readFileOption } from '../../../src/cli-kit/options/file-option';
import { parseJsonOption } from '../../../src/cli-kit/options/json-option';
import { readTemporalConfig } from '../../../src/client/connection/temporal-config';
import { fileLines } from '../../../src/client/event-log/file-lines';
import { loadSagaFile } from '../../../src/client/saga/saga-file';
import { rowsOfFile } from '../../../src/features/batch/client/rows';
import { readPrices } from '../../../src/models/cost/price-file';
import { RC_FILE, rcText, reloadEnvFile } from '../../../src/util/env/env-file';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const TEXT = 'Erstatte höchstens £40 für verspätete Bestellungen';
const JSON_TEXT = `{\n  "note": "${TEXT}"\n}\n`;
const SAGA = readFileSync(join(__dirname, '../../../examples/publishing/publish.yaml'), 'utf8');

type Input = readonly [what: string, name: string, text: string, read: (path: string) => unknown];

const INPUTS: readonly Input[] = [
  [
    '--instructions and --append',
    'prompt.txt',
    `Help.\n${TEXT}\n`,
    (path) => readFileOption('--instructions', path),
  ],
  ['--input, --context and --plan', 'input.json', JSON_TEXT, (path) => parseJsonOption('--input', path)],
  ['CADRE_PRICES', 'prices.json', `{\n"source": "${TEXT}",\n"models": {}\n}\n`, readPrices],
  ['a saga', 'saga.yaml', SAGA.replace(/^description:.*$/m, '').concat(`description: ${TEXT}\n`), readSaga],
  ['.env', '.env', `# Settings\nFILE_INPUTS_NOTE=${TEXT}\n`, readEnv],
  [
    'temporal.toml',
    'temporal.toml',
    `[profile.default]\nnamespace = "${TEXT}"\n`,
    (path) => readTemporalConfig(undefined, { TEMPORAL_CONFIG_FILE: path }),
  ],
  ['rows in JSON', 'rows.json', `[\n${JSON_TEXT}]\n`, readRows],
  ['rows in JSON Lines', 'rows.jsonl', `{"note":"${TEXT}"}\n{"note":"two"}\n`, readRows],
  ['rows in CSV', 'rows.csv', `id,note\n1,${TEXT}\n2,two\n`, readRows],
  ['the lines of an export', 'export.json', JSON_TEXT, async (path) => collect(fileLines(path))],
];

const UNICODE: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with a mark': (text) => Buffer.from(`\ufeff${text}`),
  'UTF-16 LE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16 BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
};

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

async function readRows(path: string): Promise<unknown[]> {
  return collect((await rowsOfFile(path)).rows);
}

async function readSaga(path: string): Promise<unknown> {
  const loaded = await loadSagaFile(path);
  return JSON.parse(JSON.stringify(loaded));
}

function readEnv(): unknown {
  folder.write(RC_FILE, rcText());
  reloadEnvFile(folder.path);
  return process.env['FILE_INPUTS_NOTE'];
}

describe.each(INPUTS)('%s', (_what, name, text, read) => {
  async function readSaved(bytes: Buffer): Promise<string> {
    const path = join(folder.path, name);
    writeFileSync(path, bytes);
    return JSON.stringify(await read(path));
  }

  test('reads the same in every form of Unicode, with both line ends', async () => {
    const expected = await readSaved(Buffer.from(text));
    expect(expected).toContain(TEXT);
    for (const [encoding, encode] of Object.entries(UNICODE))
      for (const end of ['\n', '\r\n'])
        expect([encoding, end, await readSaved(encode(text.replaceAll('\n', end)))]).toEqual([
          encoding,
          end,
          expected,
        ]);
  });

  test('reports the line that is not UTF-8', async () => {
    const outcome = await readSaved(Buffer.from(text, 'latin1')).catch(String);
    expect(outcome).toMatch(/not valid UTF-8 in line \d+: save it as UTF-8|"garbled":true/);
  });
});

test.each(INPUTS.slice(0, 3))('%s refuses a huge file by its size', async (_what, name, text, read) => {
  const path = folder.write(name, text);
  truncateSync(path, 3 * 1024 ** 3);
  await expect((async () => read(path))()).rejects.toThrow('too large: the limit is');
});
