// The AI SDK's package for compatible models builds some requests differently than it did in 0.3.0.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { modelAgent } from '../../../src';
import { Cassette, type CassetteMode, ScriptedModel, callAgent } from '../../../src/testing';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const RAW_EFFORT = { providerOptions: { compatible: { reasoning_effort: 'low' } } };
const MISS = 'does not have this request';

afterEach(() => {
  delete process.env['CADRE_MODEL_URL'];
});

async function run(path: string, options: object, mode: CassetteMode = 'replay'): Promise<unknown> {
  const cassette = await Cassette.open(path, { mode });
  process.env['CADRE_MODEL_URL'] = cassette.compatible;
  const desk = { name: 'desk', description: 'Helps', instructions: 'Help.', model: 'compatible/local' };
  try {
    return (await callAgent(modelAgent({ ...desk, ...options }), 'Hello.')).output;
  } finally {
    await cassette.close();
  }
}

const copyRecording = () =>
  folder.write('cassette.json', readFileSync(join(__dirname, 'compatible-0.3.0.json'), 'utf8'));

test.each([
  ['a `reasoning_effort` that it did not send', RAW_EFFORT],
  [
    'a tool input that is a string of JSON',
    { tools: { find: { description: 'F', input: z.string(), effect: 'read', run: () => 'x' } } },
  ],
])('a cassette of 0.3.0 upgrades and replays with %s', async (_what, options) => {
  const path = copyRecording();
  expect(await run(path, options, 'upgrade')).toBe('Done.');
  expect(await run(path, options)).toBe('Done.');
});

test('a new cassette fails after an effort is added', async () => {
  const path = copyRecording();
  const model = await ScriptedModel.start(() => 'New.');
  process.env['CADRE_MODEL_URL'] = model.url;
  try {
    await run(path, {}, 'record');
  } finally {
    await model.close();
  }
  expect(await run(path, {})).toBe('New.');
  await expect(run(path, RAW_EFFORT)).rejects.toThrow(MISS);
});
