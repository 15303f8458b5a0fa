// The order of the parts of one answer, on a live page and in the history.
import type { LanguageModelV3StreamPart as StreamPart } from '@ai-sdk/provider';
import { PartWriter } from '../../src/activities/streams/part-writer';
import { parseEntry } from '../../src/core/streams/entry';
import type { AnswerContent } from '../../src/core/streams/items';
import { AnswerView } from '../../src/core/thread/answer-view';
import { MessageWriter } from '../../src/features/thread/http/message-writer';
import { Outline } from '../../src/features/thread/transport/outline';
import { ChatPieces } from '../../src/models/streams/chat-pieces';

const source = { type: 'source', sourceType: 'url', id: 's', url: 'https://example.com' } as const;
const call = { type: 'tool-call', toolCallId: 'c', toolName: 'look', input: '{}' } as const;
const say = (kind: 'text' | 'reasoning', delta: string): StreamPart[] => [
  { type: `${kind}-start`, id: kind },
  { type: `${kind}-delta`, id: kind, delta },
  { type: `${kind}-end`, id: kind },
];
const listTypes = (parts: readonly { type: string }[]): string[] =>
  parts.map(({ type }) => type).filter((type) => type !== 'step-start');

function interleave(lists: StreamPart[][]): StreamPart[][] {
  if (lists.flat().length === 0) return [[]];
  return lists.flatMap(([first, ...rest], index) =>
    first ? interleave(lists.with(index, rest)).map((tail) => [first].concat(tail)) : [],
  );
}

async function show(stream: StreamPart[], text: string): Promise<{ live: string[]; stored: string[] }> {
  const lines: string[] = [];
  const store = {
    interval: 0,
    append: (_name: string, added: string[]) => Promise.resolve(lines.push(...added) > 0),
    waitFor: (sending: Promise<void>) => sending,
  };
  const origin = { step: 'answer', agent: 'desk', attempt: 1, retry: 1, scheduled: 1 };
  const writer = new PartWriter(store as never, () => 'turn', origin as never, true);
  const pieces = new ChatPieces(writer, 'a', undefined);
  for (const part of stream) pieces.add(part);
  const recorded: Record<string, AnswerContent> = {
    'text-start': { type: 'text', text },
    'reasoning-start': { type: 'reasoning', text: 'Hm' },
    source,
    'tool-call': call,
  };
  writer.answer(
    { id: 'a' },
    stream.flatMap(({ type }) => recorded[type] ?? []),
  );
  await writer.end();
  const [view, page] = [new AnswerView(), new Outline()];
  const message = new MessageWriter({ approves: false, showError: String });
  for (const item of lines.flatMap((line) => parseEntry(line)?.items ?? [])) {
    view.add({ type: 'items', step: 'answer', items: [item] });
    expect(message.update(view.parts)).toBe(true);
    for (const chunk of message.take()) page.add(chunk);
  }
  const nameCall = (type: string): string => (type.includes('tool') ? 'call' : type);
  return { live: listTypes(page.toJSON()).map(nameCall), stored: listTypes(view.parts).map(nameCall) };
}

test('a citation follows its text, even if it comes before the first word', async () => {
  const order = ['text', 'source-url'];
  expect(await show(say('text', 'Hi').toSpliced(1, 0, source), 'Hi')).toEqual({ live: order, stored: order });
});

test.each(['Hi', ''])(
  'every order of a stream with the text "%s" is stored as it was shown',
  async (text) => {
    for (const stream of interleave([say('text', text), say('reasoning', 'Hm'), [source], [call]])) {
      const { live, stored } = await show(stream, text);
      expect(live).toHaveLength(text === '' ? 3 : 4);
      expect({ stream, order: stored }).toEqual({ stream, order: live });
    }
  },
);
