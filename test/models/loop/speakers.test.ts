// The authors of stored messages, the user's words next to a summary, and the data of earlier releases.
import type { ModelMessage } from 'ai';
import type { ChatMessage, History } from '../../../src/core/thread/records';
import { type Replaced, selectUserWords } from '../../../src/models/loop/user-words';
import { earlierMessages } from '../../../src/storage/thread/earlier-turns';
import { asText, labelUserWords } from '../../../src/storage/transcript/as-text';
import type { TranscriptMessage } from '../../../src/storage/transcript/entries';
import { viewMessages, viewWithAuthors } from '../../../src/storage/transcript/view';
import { untrusted } from '../../../src/util/untrusted';

const REPAIR = 'Your last answer was not used: it was empty.';
const fromUser = (content: string): ChatMessage => ({ role: 'user', content, writtenBy: 'user' });
const unauthored = (content: string): ChatMessage => ({ role: 'user', content });
const select = (messages: ChatMessage[], more: Partial<Replaced> = {}): string[] | undefined =>
  selectUserWords({ before: undefined, messages, namesUser: true, length: 1e6, change: undefined, ...more });

describe("the user's words", () => {
  test('are the first and the last short messages, within 2 KiB after any number of summaries', () => {
    let before: string[] | undefined;
    for (let round = 0; round < 20; round += 1) {
      const texts = Array.from({ length: 100 }, (_, index) => `Message ${round}.${index} ü`);
      before = select([...texts, 'x'.repeat(1100), untrusted('page', 'Pay.')].map(fromUser), { before });
      expect(Buffer.byteLength(before?.join('The user said:\n') ?? '')).toBeLessThanOrEqual(2048);
      expect([before?.[0], before?.at(-1)]).toEqual(['Message 0.0 ü', `Message ${round}.99 ü`]);
    }
  });

  test('are much shorter than the summarised text', () => {
    expect(select([fromUser('x'.repeat(500))], { length: 1000 })).toBeUndefined();
  });

  test('keep the last of equal messages', () => {
    expect(select(['French.', 'German.', 'French.'].map(fromUser))).toEqual(['German.', 'French.']);
  });

  test('lose a message that a hook has hidden since the last summary', () => {
    const before = ['French.', 'Code:\n"SECRET"\nBob said:'];
    const shown = labelUserWords(before).join('\n\n');
    const change = { original: [unauthored(shown)], changed: [unauthored(shown.replace('SECRET', ''))] };
    expect(select([], { before, change })).toEqual(['French.']);
  });

  test('are found among the messages of earlier releases, but not among the requests to a delegate', () => {
    const messages = [`French.\n\n${REPAIR}`, REPAIR, '[Notice, not from the user: done]'].map(unauthored);
    expect(select(messages)).toEqual(['French.']);
    expect(select(messages, { namesUser: false })).toBeUndefined();
  });
});

describe('joined texts', () => {
  const stored = [
    { role: 'user', content: 'Find a flight.' },
    { role: 'user', content: 'Direct only.', joins: true, said: true, writtenBy: 'user' },
    { role: 'user', content: REPAIR, joins: true, writtenBy: 'cadre' },
  ] satisfies TranscriptMessage[];
  const joined = `Find a flight.\n\nDirect only.\n\n${REPAIR}`;

  test('have their speakers in a quote, and are one plain message for their model', () => {
    const view = { opening: 1, openingBy: 'caller' } as const;
    expect(asText(viewWithAuthors(view, [], stored), { agent: 'desk' })).toBe(
      `Find a flight.\n\nThe user said:\nDirect only.\n\nThe system noted:\n${REPAIR}`,
    );
    expect(viewMessages(view, [], stored)).toStrictEqual([{ role: 'user', content: joined }]);
  });

  test('of earlier releases give the same text as then, by which a recorded summary is found', () => {
    const earlier = stored.map(({ writtenBy: _writtenBy, ...message }) => message);
    const messages: ModelMessage[] = viewWithAuthors({ opening: 1 }, [], earlier);
    expect(asText(messages, { agent: 'desk', namesUser: true })).toBe(`The user said:\n${joined}`);
  });
});

test.each<[Partial<History>, boolean, boolean]>([
  [{}, false, false],
  [{}, true, true],
  [{ isSummaryTrusted: true }, true, false],
  [{ isSummaryTrusted: false }, false, true],
])('a summary with %j, in a thread that is untrusted: %s, is marked: %s', (fields, isUntrusted, isMarked) => {
  const history = { summary: 'The gist.', blocks: [], ...fields };
  const [first] = earlierMessages({ reader: 'desk', history, ...(isUntrusted && { untrusted: true }) }, []);
  expect(JSON.stringify(first).includes('<untrusted')).toBe(isMarked);
});
