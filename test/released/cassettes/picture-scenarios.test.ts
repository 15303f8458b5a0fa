// 0.6.0 has recorded this cassette. It left out the pictures of MCP tools, and Chat Completions got others as text.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import * as ai from 'ai';
import * as cadre from '../../../src';
import * as testing from '../../../src/testing';
import { TemporaryFolder } from '../../support/temporary-folder';
import { MODELS, connect, runScenario } from './picture-scenarios';

const folder = TemporaryFolder.ofEachTest();
const RECORDED = gunzipSync(readFileSync(join(__dirname, 'pictures-0.6.0.json.gz'))).toString();
afterAll(() => cadre.closeMcpServers());

/** Returns the answer, or the number of requests without a recording. */
async function upgrade(model: string, kind: string): Promise<unknown> {
  const cassette = await testing.Cassette.open(folder.write('cassette.json', RECORDED), { mode: 'upgrade' });
  connect(cassette);
  const answer = await runScenario({ cadre, testing, ai }, model, kind).catch(() => undefined);
  await cassette.close().catch(() => undefined);
  return cassette.misses.length === 0 ? answer : cassette.misses.length;
}

describe.each(MODELS)('a cassette of 0.6.0 for %s', (model) => {
  test.each(['MCP', 'ordinary'])('upgrades with the picture of an %s tool', async (kind) => {
    expect(await upgrade(model, kind)).toBe('done');
  });
});
