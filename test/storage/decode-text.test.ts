// Texts in legacy encodings are listed as the bytes that the program `iconv` writes.
import * as fc from 'fast-check';
import { textOf } from '../../src/features/batch/client/rows/source-text';
import { withTextFiles } from '../../src/models/providers/text-files';
import {
  type DecodeOptions,
  checkEncoding,
  decodeBytes,
  decodeText,
  encodeText,
} from '../../src/util/files/decode-text';
import { cases } from '../support/size';

const GERMAN = 'Das Café öffnet um sieben Uhr – „pünktlich“, sagt der Kapitän.';
const LEGACY = [
  [
    'windows-1252',
    GERMAN,
    '44617320436166e920f666666e657420756d2073696562656e205568722096208470fc6e6b746c696368932c207361677420646572204b61706974e46e2e',
  ],
  [
    'windows-1251',
    'Кафе открывается в семь часов утра.',
    'cae0f4e520eef2eaf0fbe2e0e5f2f1ff20e220f1e5ecfc20f7e0f1eee220f3f2f0e02e',
  ],
  ['shift_jis', 'カフェは朝七時に開きます。', '834a8374834682cd92a98eb58e9e82c98a4a82ab82dc82b78142'],
  [
    'gbk',
    '起重机每六个月由外部工程师检查一次。',
    'c6f0d6d8bbfac3bfc1f9b8f6d4c2d3c9cde2b2bfb9a4b3cccaa6bcecb2e9d2bbb4cea1a3',
  ],
  ['euc-kr', '똠방각하', '8c63b9e6b0a2c7cf'],
] as const;

const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

function read(bytes: Buffer, options?: DecodeOptions): string {
  const decoded = decodeText(bytes, options);
  return decoded.kind === 'text' ? decoded.text : `It ${decoded.problem}`;
}

test.each(LEGACY)('%s is read and written if it is stated, and never guessed', (encoding, text, hex) => {
  const bytes = Buffer.from(hex, 'hex');
  expect(read(bytes, { encoding: encoding.toUpperCase() })).toBe(text);
  expect(read(bytes, { contentType: `text/csv; charset="${encoding}"` })).toBe(text);
  expect(encodeText(text, encoding)).toEqual(bytes);
  expect(read(Buffer.concat([latin1('a\r\nb\r'), bytes]))).toBe('It is not valid UTF-8 in line 3');
});

test.each(LEGACY)('the option %s does not garble a file that was saved again as UTF-8', (encoding, text) => {
  expect(read(Buffer.from(`id\n${text}`), { encoding })).toBe(`It is UTF-8 in line 2, not ${encoding}`);
});

test.each([
  ['UTF-8', Buffer.from(`\ufeff${GERMAN}`)],
  ['UTF-16LE', utf16(`\ufeff${GERMAN}`)],
  ['UTF-16BE', utf16(`\ufeff${GERMAN}`).swap16()],
])('the byte-order mark of %s overrides a stated encoding', (encoding, bytes) => {
  for (const options of [{}, { encoding: 'windows-1252' }, { contentType: 'text/plain; charset=gbk' }])
    expect(decodeText(bytes, options)).toMatchObject({ encoding, text: GERMAN });
});

test.each<[string, Buffer, DecodeOptions, string]>([
  ['a declaration of HTML', latin1('<meta charset="iso-8859-2">\xa3\xf3d\xbc'), {}, '>Łódź'],
  ['a declaration of XML', latin1("<?xml version='1.0' encoding='ISO-8859-2'?>\xa3"), {}, '>Ł'],
  ['an outdated declaration', Buffer.from('<meta charset="iso-8859-2">Łódź'), {}, '>Łódź'],
  [
    'a declaration and a header',
    latin1('<meta charset="iso-8859-2">\xa3'),
    { contentType: 'text/html;charset=latin1' },
    '>£',
  ],
  ['a declaration in a cell', latin1('mail\n<meta charset=iso-8859-2>\xa3'), {}, 'not valid UTF-8 in line 2'],
  ['an unknown charset', Buffer.from('Käse'), { contentType: 'text/plain; charset=none' }, 'Käse'],
  [
    'an unsupported charset',
    latin1('\x1b$B%+'),
    { contentType: 'text/plain; charset=iso-2022-jp' },
    'which is not supported',
  ],
  ['UTF-16 without a mark', utf16(GERMAN), {}, 'It is not text'],
  ['UTF-16 without a mark, and the option', utf16(GERMAN), { encoding: 'utf-16le' }, GERMAN],
  [
    'UTF-8, and the option for UTF-16',
    latin1('name\nAnna\n'),
    { encoding: 'utf-16le' },
    'is UTF-8 in line 1',
  ],
  ['half a character of UTF-16', utf16('\ufeffa\nb\ud83dc'), {}, 'not valid UTF-16LE in line 2'],
  ['an odd end of UTF-16', utf16('\ufeffa\nb').subarray(0, -1), {}, 'not valid UTF-16LE in line 2'],
  [
    'a byte that its encoding lacks',
    latin1('a\n\x81'),
    { encoding: 'latin1' },
    'not valid windows-1252 in line 2',
  ],
  ['a replacement character before the fault', latin1('\xef\xbf\xbd\n\xfc'), {}, 'not valid UTF-8 in line 2'],
  ['a zero byte, as from databases with fixed widths', Buffer.from(`${GERMAN}\0`), {}, GERMAN],
  ['all kinds of line ends', latin1('a\r\nb\rc\n'), {}, 'a\nb\nc\n'],
])('a file with %s', (_what, bytes, options, expected) => {
  expect(read(bytes, options)).toContain(expected);
});

test.each([
  ['an image', latin1('\x89PNG\r\n\x1a\n\0\0\0\rIHDR')],
  ['an archive', Buffer.from('PK\u0003\u0004 and text')],
  ['zeros', Buffer.alloc(100)],
  ['random bytes', Buffer.from(Array.from({ length: 999 }, (_, index) => ((index * 7919) % 255) + 1))],
])('%s is not text', (_what, bytes) => {
  expect(decodeBytes(bytes).kind).toBe('binary');
});

test.each(['x-none', 'base64', 'iso-2022-jp', 'x-user-defined', '', 1252])(
  'the encoding %j is refused',
  (label) => {
    expect(() => checkEncoding('InputInvalid', '`encoding`', label)).toThrow(
      'an encoding such as windows-1252',
    );
  },
);

describe('in a generated text', () => {
  const encoding = fc.constantFrom('utf-8', 'utf-16le', 'utf-16be', 'gb18030');
  const text = fc
    .array(fc.constantFrom('a', 'é', '起', '😀', '\r', '\n', '\r\n'), { maxLength: 12 })
    // The start is not valid UTF-8 in GB18030.
    .map((parts) => `起起 ${parts.join('')}`);

  test('a cut drops only its own character', async () => {
    await fc.assert(
      fc.property(encoding, text, fc.nat(8), (label, whole, dropped) => {
        const encode = (part: string): Buffer => encodeText(part, label) as Buffer;
        const bytes = encode(`起起起起${whole}`).subarray(0, -dropped - 1);
        const characters = Array.from(`起起起起${whole}`);
        while (encode(characters.join('')).length > bytes.length) characters.pop();
        expect(decodeBytes(bytes, { encoding: label, isCut: true })).toMatchObject({
          text: characters.join(''),
        });
      }),
      cases(200, 20_000),
    );
  });

  test('the chunks of a batch file split neither a character nor a line end', async () => {
    const filler = 'x'.repeat(8192);
    await fc.assert(
      fc.property(encoding, text, fc.nat(30), async (label, end, rest) => {
        const bytes = encodeText(`起起 ${filler}${end}`, label) as Buffer;
        const chunks = [bytes.subarray(0, -rest - 1), bytes.subarray(-rest - 1)];
        const pieces: string[] = [];
        for await (const piece of textOf({ name: 'a', encoding: label, bytes: () => chunks, warn() {} }))
          pieces.push(piece);
        expect(pieces.join('')).toBe(`起起 ${filler}${end}`);
        expect(pieces.join('|')).not.toContain('\r|\n');
      }),
      cases(200, 20_000),
    );
  });
});

describe.each(['openai.responses', 'anthropic.messages', 'google.generative-ai'])(
  'an attachment for %s',
  (provider) => {
    function send(data: Buffer, mediaType: string): unknown {
      const file = { type: 'file', filename: 'a.csv', mediaType, data } as const;
      return withTextFiles({ prompt: [{ role: 'user', content: [file] }] }, provider).prompt[0]?.content[0];
    }

    test.each([
      ['text/plain', latin1('city\nK\xf6ln'), '"a.csv" is not valid UTF-8 in line 2'],
      ['application/octet-stream', latin1('city\nK\xf6ln'), 'saved as UTF-8'],
      ['text/csv', utf16('city\nKöln'), '"a.csv" is not text'],
      ['application/octet-stream', utf16('city\nKöln'), 'saved as UTF-8'],
      ['application/sql', utf16('select 1;\n').swap16(), 'saved as UTF-8'],
      ['text/plain', utf16('\ufeffcity\nKöln'), 'city\nKöln'],
      ['text/plain; charset=windows-1252', latin1('city\nK\xf6ln'), 'city\nKöln'],
    ])('of the type %s that is not UTF-8 becomes a note or text (%#)', (mediaType, data, expected) => {
      expect(send(data, mediaType)).toEqual({
        type: 'text',
        text: expect.stringContaining(expected) as string,
      });
    });

    test('that is no text stays a file', () => {
      const workbook = Buffer.concat([Buffer.from('d0cf11e0a1b11ae1', 'hex'), Buffer.alloc(504)]);
      expect(send(workbook, 'application/vnd.ms-excel')).toMatchObject({ type: 'file' });
    });
  },
);
