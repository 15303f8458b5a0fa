// The scripts of the model. The user's first text is the name of the conversation.
import type { UIMessage } from 'ai';

/** A part of the model's stream. At the type `gate`, the model waits for the gate. */
export type ModelPart = { readonly type: string; readonly [field: string]: unknown };

export interface Conversation {
  /** Metadata and further parts of the user's first message. */
  readonly message?: Pick<UIMessage, 'metadata' | 'parts'>;
  /** The answer to each call of the model. `prompt` is the request as JSON. */
  readonly answers: (prompt: string) => ModelPart[][];
  /** Texts that the page's JSON contains in the middle, when the answer waits for the gate or the user. */
  readonly middle: readonly string[];
  /** The user's second message. */
  readonly followUp?: string;
}

const PIXEL = 'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';
/** Marks the place in a text or an input at which the model waits for the gate. */
const GATE = '|';
const providerMetadata = { scripted: { signature: 'abc' } };

function block(type: string, id: string, content: string, start: object = {}): ModelPart[] {
  const deltas = content.split(GATE).flatMap((delta) => [{ type: 'gate' }, { type: `${type}-delta`, id, delta }]);
  return [{ type: `${type}-start`, id, ...start }, ...deltas.slice(1), { type: `${type}-end`, id }];
}

const text = (content: string) => block('text', 'text', content, { providerMetadata });
const reasoning = (content: string) => block('reasoning', 'reasoning', content, { providerMetadata });

function call(toolName: string, city: string | number, fields: object = {}): ModelPart[] {
  const toolCallId = `${toolName}-${city}`.replace(GATE, '');
  const input = JSON.stringify({ city });
  return [
    ...block('tool-input', toolCallId, input, { toolName, ...fields }),
    { type: 'tool-call', toolCallId, toolName, input: input.replace(GATE, ''), providerMetadata, ...fields },
  ];
}

/** Returns a sentence that names the `expected` texts which have reached the model. */
const quote = (prompt: string, ...expected: string[]) => `I read: ${expected.filter((one) => prompt.includes(one)).join(', ')}.`;

export const CONVERSATIONS: Readonly<Record<string, Conversation>> = {
  content: {
    message: {
      metadata: { sentFrom: 'phone' },
      parts: [
        { type: 'file', mediaType: 'image/png', filename: 'map.png', url: `data:image/png;base64,${PIXEL}` },
        { type: 'data-selection', id: 'rows', data: { rows: [1, 2] } },
      ],
    },
    answers: (prompt) => [
      [
        ...reasoning('A picture would help.'),
        ...call('search', 'Oslo', { providerExecuted: true }),
        { type: 'tool-result', toolCallId: 'search-Oslo', toolName: 'search', result: { hits: 2 } },
        { type: 'source', sourceType: 'url', id: 'web', url: 'https://example.com/oslo', title: 'Oslo', providerMetadata },
        ...text(`Here is| your picture. ${quote(prompt, 'image/png', 'phone')}`),
        { type: 'file', mediaType: 'image/png', data: PIXEL },
        { type: 'source', sourceType: 'document', id: 'atlas', mediaType: 'text/plain', title: 'Atlas', filename: 'atlas.txt' },
      ],
      text('You are welcome.'),
    ],
    middle: ['Here is'],
    followUp: 'Thanks.',
  },
  'streamed-input': {
    answers: (prompt) => [
      [...text('I will look.'), ...call('hotels', 'Oslo')],
      [...reasoning('One more.'), ...call('plugin', 'Ber|gen')],
      text(quote(prompt, 'two hotels', 'Bristol')),
    ],
    middle: ['"city":"Ber"'],
  },
  progress: {
    answers: (prompt) => [[...call('forecast', 'Oslo'), ...call('report', 'Oslo')], text(quote(prompt, 'measuring', 'sunny'))],
    middle: ['measuring', 'drafting'],
  },
  'failed-calls': {
    answers: () => [[...call('broken', 'Oslo'), ...call('hotels', 7), ...call('missing', 'Oslo')], text('Nothing| worked.')],
    middle: ['Nothing'],
  },
  'open-browser-calls': {
    answers: (prompt) => [
      [...call('hotels', 'Oslo'), ...call('pick', 'Oslo'), ...call('pick', 'Atlantis')],
      text(quote(prompt, 'Friday', 'No such city')),
    ],
    middle: ['Bristol', 'pick-Atlantis', '"status":"ready"'],
  },
  'answered-browser-call': {
    answers: (prompt) => [call('locate', 'Oslo'), text(`Found you.| ${quote(prompt, 'harbour')}`)],
    middle: ['Found you.'],
  },
  approvals: {
    answers: () => [[...call('hotels', 'Oslo'), ...call('book', 'Oslo')], call('pay', 'Oslo'), call('book', 'Atlantis'), text('I booked one.')],
    middle: ['Bristol', 'approval-requested', '"status":"ready"'],
  },
};
