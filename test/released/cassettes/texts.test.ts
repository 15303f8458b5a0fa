// In 0.3.0, instructions from `prepareStep` had no paragraph on untrusted text.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type SystemModelMessage, ToolLoopAgent } from 'ai';
import { z } from 'zod';
import { modelAgent } from '../../../src';
import { Cassette, callAgent } from '../../../src/testing';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const RECORDED = readFileSync(join(__dirname, 'prepare-step-0.3.0.json'), 'utf8');

async function upgrade(system: string | SystemModelMessage[]): Promise<unknown> {
  const cassette = await Cassette.open(folder.write('cassette.json', RECORDED), { mode: 'upgrade' });
  process.env['CADRE_MODEL_URL'] = cassette.compatible;
  const tools = { find: { inputSchema: z.object({}), execute: () => 'x' } };
  const agent = new ToolLoopAgent({ model: 'compatible/local', tools, prepareStep: () => ({ system }) });
  try {
    const desk = modelAgent({ name: 'desk', description: 'Helps', agent, rights: { find: {} } });
    return (await callAgent(desk, 'Hello.')).output;
  } finally {
    delete process.env['CADRE_MODEL_URL'];
    await cassette.close();
  }
}

test('a cassette of 0.3.0 upgrades with instructions from prepareStep', async () => {
  expect(await upgrade('Be strict.')).toBe('Done.');
  expect(await upgrade([{ role: 'system', content: 'Be kind.' }])).toBe('Done.');
});
