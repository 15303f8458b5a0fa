import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { z } from 'zod';
import { modelAgent } from '../../../src';
import { Cassette } from '../../../src/testing';
import { startServerCadre } from '../../support/server-cadre';
import { TemporaryFolder } from '../../support/temporary-folder';
import { connectModels } from '../../released/cassettes/scenarios';

const folder = TemporaryFolder.ofEachTest();

test('a cassette of 0.4.0 upgrades with a spoiled ballot without its repairs, and an arbiter without its input', async () => {
  const packed = readFileSync(join(__dirname, '../../released/cassettes/d0d9f378.json.gz'));
  const recorded = JSON.parse(gunzipSync(packed).toString()) as Record<string, string>;
  // The recorded "Wait." is valid today.
  const text = recorded['voters and an arbiter, openai/gpt-5-mini']?.replace('Wait.', 'Perhaps') ?? '';
  const cassette = await Cassette.open(folder.write('cassette.json', text), { mode: 'upgrade' });
  connectModels(cassette);
  const output = z.object({ choice: z.string(), reason: z.string() });
  const helper = { description: 'Helps', instructions: 'Help.', output };
  const cadre = await startServerCadre([
    modelAgent({ ...helper, name: 'careful', model: 'anthropic/claude-sonnet-4-6' }),
    modelAgent({ name: 'sloppy', description: 'Helps', instructions: 'Spoil.', model: 'compatible/local' }),
    modelAgent({ ...helper, name: 'arbiter', model: 'openai/gpt-5-mini' }),
  ]);
  try {
    const patch = { id: 'patch', instruction: 'Decide on the patch.', input: 'Can it go out?' };
    const planned = {
      steps: [{ ...patch, vote: { agents: ['careful', 'sloppy'], choices: ['ship', 'wait'] } }],
    };
    const task = await cadre.client.start({ goal: 'Release', plan: planned });
    expect(await task.result()).toMatchObject({ patch: { choice: 'wait', by: 'leader' } });
    expect(cassette.misses).toEqual([]);
  } finally {
    await cadre.close();
    await cassette.close();
  }
});
