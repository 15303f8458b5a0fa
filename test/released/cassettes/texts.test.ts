// In 0.3.0, instructions from `prepareStep` had no paragraph on untrusted text.
import { join } from 'node:path';
import { type SystemModelMessage, ToolLoopAgent } from 'ai';
import { z } from 'zod';
import { modelAgent } from '../../../src';
import { Cassette, callAgent } from '../../../src/testing';

async function replay(system: string | SystemModelMessage[]): Promise<unknown> {
  const cassette = await Cassette.open(join(__dirname, 'prepare-step-0.3.0.json'), { mode: 'replay' });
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

test('a cassette of 0.3.0 replays with instructions from prepareStep', async () => {
  expect(await replay('Be strict.')).toBe('Done.');
  expect(await replay([{ role: 'system', content: 'Be kind.' }])).toBe('Done.');
});
