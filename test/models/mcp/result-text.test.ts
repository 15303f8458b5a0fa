import { formatResult } from '../../../src/models/mcp/result-text';

const NOTE = 'The ferry leaves at nine.\n'.repeat(10);
const DNA = 'GATTACA'.repeat(1000);
const BASE64 = Buffer.from(Array.from({ length: 3072 }, (_, index) => index % 251)).toString('base64');
const LINES = BASE64.replace(/.{76}/g, '$&\n');
const LEFT_OUT = '[base64 of 4096 characters, left out]';
const PICTURE = '[image image/png, left out]';
const image = { type: 'image', mimeType: 'image/png', data: 'AAAA' };

/** The title, the blocks, the structured content, and the text for the model. */
const RESULTS: [string, (string | typeof image)[], object, string][] = [
  ['text that is repeated in a field', [NOTE], { content: NOTE }, NOTE],
  ['text that ends with JSON', ['a\n{"a":1}'], { content: 'a\n{"a":1}' }, 'a\n{"a":1}'],
  ['a number that is repeated in a field', ['5'], { result: 5 }, '5'],
  ['a list with a block per item', ['{ "a": 1 }', 'b'], { result: [{ a: 1 }, 'b'] }, '{ "a": 1 }\nb'],
  ['a repeated picture', [image], { content: [image] }, PICTURE],
  ['a summary and its data', ['Two orders'], { ids: [1, 2] }, 'Two orders\n{"ids":[1,2]}'],
  ['data without text', [], { result: [] }, '{"result":[]}'],
  ['a short value that equals the text', ['5'], { count: 5, page: 5 }, '5\n{"count":5,"page":5}'],
  ['a repeated field and another', [NOTE], { body: NOTE, id: 7 }, `${NOTE}\n{"body":"[see above]","id":7}`],
  ['a picture in the data', ['Found'], { id: 7, scan: image }, `Found\n{"id":7,"scan":"${PICTURE}"}`],
  [
    'a record that resembles a text block',
    ['Hi'],
    { message: { type: 'text', text: 'Hi', id: 7 } },
    'Hi\n{"message":{"type":"text","text":"Hi","id":7}}',
  ],
  [
    'a record that resembles a picture',
    [image],
    { ...image, id: 7 },
    `${PICTURE}\n{"type":"image","mimeType":"image/png","data":"${PICTURE}","id":7}`,
  ],
  ['base64 in the data', ['Found'], { pdf: BASE64 }, `Found\n{"pdf":"${LEFT_OUT}"}`],
  ['base64 in the text', [BASE64], { content: BASE64 }, LEFT_OUT],
  ['base64 in lines', [LINES], { content: LINES }, '[base64 of 4149 characters, left out]'],
  [
    'base64 in lines of data',
    ['Found'],
    { pdf: LINES },
    'Found\n{"pdf":"[base64 of 4202 characters, left out]"}',
  ],
  ['a long word that is not base64', [DNA], { content: DNA }, DNA],
];

describe.each(RESULTS)('a result with %s', (_title, blocks, structuredContent, expected) => {
  it('reaches the model once, without binary data', () => {
    const content = blocks.map((block) =>
      typeof block === 'string' ? { type: 'text', text: block } : block,
    );
    expect(formatResult({ content, structuredContent } as never)).toBe(expected);
  });
});
