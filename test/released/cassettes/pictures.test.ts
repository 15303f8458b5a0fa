// Up to 0.4.0, the picture of a tool of AI SDK 7 reached providers as a part for files.
import { createAnthropic } from '@ai-sdk/anthropic';
import { createOpenAI } from '@ai-sdk/openai';
import { Tape } from '../../../src/testing/cassette/tape';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const fetch = jest.fn().mockRejectedValue(new Error('Not sent'));
const reply = { status: 200, headers: {}, body: { kind: 'text', text: 'Done.' } };
const settings = { apiKey: 'any', fetch };

test.each([
  ['anthropic', createAnthropic(settings)('claude-haiku-5-5')],
  ['openai', createOpenAI(settings)('gpt-6-luna')],
] as const)("a cassette of %s without a tool's picture replays", async (provider, model) => {
  const makeRequest = async (type: 'file-data' | 'image-data', text = 'Taken') => {
    const picture = { type, mediaType: 'image/png', data: 'AAAA' };
    const content = [
      {
        type: 'tool-result' as const,
        toolCallId: 'one',
        toolName: 'shot',
        output: { type: 'content' as const, value: [{ type: 'text' as const, text }, picture] },
      },
    ];
    await expect(model.doGenerate({ prompt: [{ role: 'tool', content }] })).rejects.toThrow('Not sent');
    return { provider, method: 'POST', path: '/', body: JSON.parse(fetch.mock.lastCall[1].body) as unknown };
  };
  const exchange = { revision: 1, request: await makeRequest('file-data'), reply };
  const file = { cassette: 1, exchanges: [exchange] };
  const tape = await Tape.load(folder.write('cassette.json', JSON.stringify(file)), [], false);
  expect(tape.take(await makeRequest('image-data', 'Changed'))).toBeUndefined();
  expect(tape.take(await makeRequest('image-data'))).toBeDefined();
});
