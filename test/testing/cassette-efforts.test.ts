// Cassettes that were recorded before efforts were fitted to the model.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { openModel } from '../../src/models/providers/providers';
import { type ReasoningEffort, effortOptions } from '../../src/models/providers/reasoning-effort';
import { withSupportedEffort } from '../../src/models/providers/supported-effort';
import { Cassette } from '../../src/testing/cassette';
import { startModel } from '../models/scripted';
import { TemporaryFolder } from '../support/temporary-folder';

let folder: TemporaryFolder;
beforeEach(() => {
  folder = new TemporaryFolder();
});
afterEach(() => folder.remove());

/** Records a request as earlier versions sent it, and replays it with `today` as it is sent now. */
async function replay(
  name: string,
  recorded: ReasoningEffort | undefined,
  today: ReasoningEffort,
  revision = 1,
): Promise<unknown> {
  const path = join(folder.path, 'cassette.json');
  const requestWith = (effort: ReasoningEffort | undefined): LanguageModelV3CallOptions => ({
    prompt: [{ role: 'user', content: [{ type: 'text', text: 'Hi' }] }],
    providerOptions: effort === undefined ? {} : effortOptions(name, effort, true),
  });
  const send = async (mode: 'record' | 'replay', request: LanguageModelV3CallOptions): Promise<unknown> => {
    const cassette = await Cassette.open(path, { mode });
    const addresses = { OPENAI_BASE_URL: cassette.openai, ANTHROPIC_BASE_URL: cassette.anthropic };
    try {
      const model = await openModel(name, { ...process.env, ...addresses });
      return (await model.doGenerate(request)).content.at(-1);
    } finally {
      await cassette.close();
    }
  };
  // The old requests include efforts that only a lenient server accepts.
  const provider = await startModel({ strict: false });
  provider.becomes(() => 'Hello');
  try {
    await send('record', requestWith(recorded));
  } finally {
    await provider.close();
  }
  writeFileSync(path, readFileSync(path, 'utf8').replace(/"revision": \d+/, `"revision": ${revision}`));
  return send('replay', withSupportedEffort(requestWith(today), name));
}

test.each<[string, ReasoningEffort]>([
  ['openai/gpt-6-luna', 'minimal'],
  ['anthropic/claude-opus-5-5', 'none'],
  ['anthropic/claude-haiku-4-5', 'high'],
  ['openai/gpt-5.5', 'max'],
])('a recording of %s with the effort %s still matches', async (name, effort) => {
  expect(await replay(name, effort, effort)).toMatchObject({ text: 'Hello' });
});

test('a recording with another effort does not match', async () => {
  await expect(replay('openai/gpt-6-luna', 'high', 'low')).rejects.toThrow('effort');
});

test.each<[string, ReasoningEffort]>([
  ['openai/gpt-5.5', 'high'],
  ['anthropic/claude-sonnet-4-6', 'high'],
  ['anthropic/claude-haiku-4-5', 'none'],
])('only an old recording of %s that lost the effort %s matches', async (name, effort) => {
  expect(await replay(name, undefined, effort)).toMatchObject({ text: 'Hello' });
  await expect(replay(name, undefined, effort, 2)).rejects.toThrow('cassette');
});
