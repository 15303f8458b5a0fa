// Replays the cassettes that each release has recorded. After a failure, add a rule to src/testing/compat/cassette/earlier-texts.ts.
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import * as cadre from 'cadre';
import * as client from 'cadre/client';
import * as testing from 'cadre/testing';
import * as source from '../../../src';
import * as sourceTesting from '../../../src/testing';
import { TemporaryFolder } from '../../support/temporary-folder';
import { RELEASES, connectModels, listScenarios, makeKit } from './scenarios';

type Scenario = ReturnType<typeof listScenarios>[number];

/** Since 0.2.0, these requests offer other tools. docs/upgrading.md names both cases. Never add another one. */
const RECORD_AGAIN = /^0\.1\.0: (last call|output with tools, compatible)/;

const folder = TemporaryFolder.ofEachTest();

const usedAddresses = new Set<string>();

/** Cadre remembers which formats an address has refused, and the system may assign the port of an earlier cassette. */
async function openAtNewAddress(path: string): Promise<testing.Cassette> {
  const cassette = await testing.Cassette.open(path, { mode: 'replay' });
  if (usedAddresses.has(cassette.openai)) {
    await cassette.close();
    return openAtNewAddress(path);
  }
  usedAddresses.add(cassette.openai);
  return cassette;
}

/** Returns the messages of the requests that have no recording. */
async function replay({ title, model, run }: Scenario, text = ''): Promise<string[]> {
  // The build loads the MCP client with `import()`, which Jest cannot run.
  const entries = title.startsWith('MCP') ? { cadre: source, testing: sourceTesting } : { cadre, testing };
  const cassette = await openAtNewAddress(folder.write('cassette.json', text));
  connectModels(cassette);
  try {
    await run(makeKit({ ...entries, client, model, folder: folder.path }));
  } catch (error) {
    if (cassette.misses.length === 0) throw error;
  } finally {
    await cassette.close().catch(() => undefined);
  }
  return cassette.misses.map(({ message }) => message);
}

function readCassettes(release: string): Record<string, string> {
  return JSON.parse(gunzipSync(readFileSync(join(__dirname, `${release}.json.gz`))).toString());
}

test('each release has cassettes', () => {
  const parent = join(__dirname, '..');
  const releases = readdirSync(parent).filter((name) => existsSync(join(parent, name, 'exports.json')));
  expect(RELEASES).toEqual(expect.arrayContaining(releases));
});

describe.each(RELEASES)('a cassette of %s', (release) => {
  const cassettes = readCassettes(release);
  const scenarios = listScenarios(release).filter(({ title }) => !RECORD_AGAIN.test(`${release}: ${title}`));
  test.each(scenarios)('replays: $title', async (scenario) => {
    expect(await replay(scenario, cassettes[scenario.title])).toEqual([]);
  });
});

test.each([
  ['instructions', 'workspace', 'Help.', 'Serve.'],
  ['time limit of the shell', 'workspace', /stopped after \d+ s/g, 'stopped after 7 s'],
  ['path in an error', 'workspace', 'binary is not a text', 'other is not a text'],
  ['description of a tool', 'tools', 'Finds an order', 'Finds orders'],
  ['result of a tool', 'tools', '\\nfound\\n', '\\nlost\\n'],
  ['instruction, which was empty', 'tools', 'it: an instruction', 'it: '],
  ['instruction, which is now empty', 'empty instruction', 'Your part of it: ', 'Your part of it: greet'],
  ['goal', 'empty instruction', 'a goal', 'another goal'],
  ['input', 'generated goal', 'Hello.', 'Bye.'],
  ['document', 'office documents', /("data": ".*?")([^]*)"data": ".*?"/g, '$1$2$1'],
])('an earlier cassette fails after a change of the %s', async (_what, name, today, recorded) => {
  const scenario = listScenarios('9ef85176').find(({ title }) => title.startsWith(name));
  const text = readCassettes('9ef85176')[scenario.title]?.replaceAll(today, recorded);
  expect(await replay(scenario, text)).toContainEqual(expect.stringContaining('does not have this request'));
});
