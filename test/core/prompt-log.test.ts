import * as fc from 'fast-check';
import type { PromptMessage } from '../../src/core/prompts/prompt-message';
import { type PromptEntry, packPrompt, readPrompts } from '../../src/core/prompts/sent-prompts';
import { promptMessage } from '../../src/storage/transcript/prompt-messages';

const message = (text: string): PromptMessage => ({ role: 'user', content: [{ type: 'text', text }] });

/** Stores the prompts as a journal does, through JSON. */
function stored(prompts: readonly (readonly string[])[], entries: PromptEntry[] = []): PromptEntry[] {
  for (const prompt of prompts) {
    const entry = { call: `call-${entries.length}`, try: 1, sent: packPrompt(prompt.map(message), entries) };
    entries.push(JSON.parse(JSON.stringify(entry)) as PromptEntry);
  }
  return entries;
}

const toShown = (prompt: Parameters<typeof promptMessage>[0][]) => prompt.map(promptMessage);

test('any prompts are read back as they were sent, and no message of an earlier call is stored again', async () => {
  const prompts = fc.array(fc.array(fc.constantFrom('a', 'b', 'c', 'd', 'e'), { maxLength: 8 }));
  await fc.assert(
    fc.property(prompts, (sent) => {
      const entries = stored(sent);
      expect(readPrompts(entries)).toEqual(sent.map((prompt) => prompt.map(message)));
      for (const text of new Set(sent.flat()))
        expect(entries.filter((entry) => JSON.stringify(entry).includes(`"${text}"`))).toHaveLength(1);
    }),
  );
});

test('a growing conversation stores one reference per call, also if its first message changes', () => {
  const turns = Array.from({ length: 50 }, (_, index) => `turn ${index}`);
  const entries = stored(turns.map((_, index) => [`system ${index}`, ...turns.slice(0, index + 1)]));
  expect(entries.at(-1)?.sent).toEqual([
    message('system 49'),
    { call: 'call-48', try: 1, from: 1, count: 49 },
    message('turn 49'),
  ]);
});

test('entries of earlier versions have no prompt, and later entries do not depend on them', () => {
  expect(readPrompts(stored([['a']], [{ call: 'old', try: 1 }]))).toEqual([undefined, [message('a')]]);
});

test('files are stored without their bytes, and addresses without their secrets', () => {
  const data = Buffer.from('the bytes').toString('base64');
  const messages = toShown([
    {
      role: 'user',
      providerOptions: { p: { signature: 'long' } },
      content: [
        { type: 'file', mediaType: 'image/png', filename: 'a.png', data },
        { type: 'file', mediaType: 'image/png', data: new Uint8Array(3) },
        { type: 'file', mediaType: 'image/png', data: new URL('https://u:p@files.test/b.png?signature=s') },
        { type: 'file', mediaType: 'image/png', data: new URL(`data:image/png;base64,${data}`) },
      ],
    },
    {
      role: 'tool',
      content: [
        {
          type: 'tool-result',
          toolCallId: '1',
          toolName: 'scan',
          output: { type: 'content', value: [{ type: 'image-data', mediaType: 'image/png', data }] },
        },
      ],
    },
  ]);
  const file = { type: 'file', mediaType: 'image/png' };
  expect(messages).toEqual([
    {
      role: 'user',
      content: [
        { ...file, name: 'a.png', bytes: 9 },
        { ...file, bytes: 3 },
        { ...file, url: 'https://files.test/b.png' },
        file,
      ],
    },
    {
      role: 'tool',
      content: [{ type: 'tool-result', tool: 'scan', id: '1', output: [{ ...file, bytes: 9 }] }],
    },
  ]);
});
