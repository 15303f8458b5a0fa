// Reads text as Windows, editors and spreadsheets write it. Text in other encodings is listed as bytes from
// `iconv`.
import { decodeLabelled, decodeText, parseJson, unicodeText } from '../../src/util/files/text-file';

const GERMAN = 'Das Café öffnet um sieben Uhr – „pünktlich“, sagt der Kapitän.';
const RUSSIAN = 'Кафе открывается в семь часов утра.';
const JAPANESE = 'カフェは朝七時に開きます。';
const CHINESE = '起重机每六个月由外部工程师检查一次。';

function utf16(text: string): Buffer {
  return Buffer.from(text, 'utf16le');
}

const WINDOWS_1252 =
  '44617320436166e920f666666e657420756d2073696562656e205568722096208470fc6e6b746c696368932c207361677420646572204b61706974e46e2e';
const WINDOWS_1251 = 'cae0f4e520eef2eaf0fbe2e0e5f2f1ff20e220f1e5ecfc20f7e0f1eee220f3f2f0e02e';
const SHIFT_JIS = '834a8374834682cd92a98eb58e9e82c98a4a82ab82dc82b78142';
const GBK = 'c6f0d6d8bbfac3bfc1f9b8f6d4c2d3c9cde2b2bfb9a4b3cccaa6bcecb2e9d2bbb4cea1a3';

const TEXTS: readonly (readonly [encoding: string, text: string, bytes: Buffer])[] = [
  ['UTF-8', GERMAN, Buffer.from(GERMAN)],
  ['UTF-8', GERMAN, Buffer.from(`\ufeff${GERMAN}`)],
  ['UTF-16', GERMAN, utf16(`\ufeff${GERMAN}`)],
  ['UTF-16', GERMAN, utf16(`\ufeff${GERMAN}`).swap16()],
  ['UTF-16', GERMAN, utf16(GERMAN)],
  ['UTF-16', RUSSIAN, utf16(RUSSIAN).swap16()],
  ['Windows-1252', GERMAN, Buffer.from(WINDOWS_1252, 'hex')],
  ['Windows-1251', RUSSIAN, Buffer.from(WINDOWS_1251, 'hex')],
  ['Shift-JIS', JAPANESE, Buffer.from(SHIFT_JIS, 'hex')],
  ['GBK', CHINESE, Buffer.from(GBK, 'hex')],
];

test.each(TEXTS)('%s is detected and decoded: %s', (encoding, text, bytes) => {
  expect(decodeText(bytes)).toEqual({ kind: 'text', text, encoding, unreadable: 0 });
});

test.each([
  ['München', 'München'],
  ['The naïve approach fails.', 'The naïve approach fails.'],
  ['20 °C', '20 °C'],
])('a text with few accents is read as Windows-1252: %s', (text, expected) => {
  expect(decodeText(Buffer.from(text, 'latin1'))).toMatchObject({ text: expected, encoding: 'Windows-1252' });
});

test('the encoding that HTML or XML declares is used', () => {
  const declared = (start: string): unknown => decodeText(Buffer.from(`${start}\xa3\xf3d\xbc`, 'latin1'));
  expect(declared('<meta charset="iso-8859-2">')).toMatchObject({ text: '<meta charset="iso-8859-2">Łódź' });
  expect(declared("<?xml version='1.0' encoding='ISO-8859-2'?>")).toMatchObject({ encoding: 'ISO-8859-2' });
  // A file may have been converted without a change to its declaration. Its bytes then decide.
  const converted = '<meta charset="iso-8859-2">Łódź';
  expect(decodeText(Buffer.from(converted))).toMatchObject({ text: converted, encoding: 'UTF-8' });
});

test('a zero byte in a text, as from databases with fixed widths, does not change the encoding', () => {
  const text = `${GERMAN}\0 ${GERMAN}`;
  expect(decodeText(Buffer.from(text))).toMatchObject({ encoding: 'UTF-8', text });
  expect(decodeText(Buffer.concat([Buffer.from(WINDOWS_1252, 'hex'), Buffer.alloc(1)]))).toEqual({
    kind: 'binary',
  });
});

test('lines end with a line feed, whatever the system of the file', () => {
  expect(decodeText(Buffer.from('a\r\nb\rc\n'))).toMatchObject({ text: 'a\nb\nc\n' });
});

test.each([
  ['an image', Buffer.from([0x89, 0x50, 0x4e, 0x47, 13, 10, 26, 10])],
  ['an archive', Buffer.from('PK\u0003\u0004 and text')],
  ['zeros', Buffer.alloc(100)],
  ['records', Buffer.from([1, 0, 2, 0, 3, 0, 0, 0, 255, 255, 17, 0])],
  ['random bytes', Buffer.from(Array.from({ length: 999 }, (_, index) => ((index * 7919) % 255) + 1))],
])('%s is not text', (_what, bytes) => {
  expect(decodeText(bytes)).toEqual({ kind: 'binary' });
});

describe('a text that must be Unicode', () => {
  test('can be in UTF-8 or UTF-16', () => {
    const unicode = TEXTS.filter(([encoding]) => encoding.startsWith('UTF-'));
    expect(unicode.map(([, , bytes]) => unicodeText(bytes))).toEqual(unicode.map(([, text]) => text));
  });

  test.each<[string, Buffer, string]>([
    [
      'the encoding that it seems to have',
      Buffer.from('J\xfcrgen M\xfcller', 'latin1'),
      'expected a text in UTF-8, but this seems to be Windows-1252: save it as UTF-8',
    ],
    [
      'the line with other bytes',
      Buffer.concat([
        Buffer.from('Grüße\nDas Café öffnet um sieben '),
        Buffer.from([0xe9]),
        Buffer.from(' x'),
      ]),
      'expected a text in UTF-8, but line 2 has invalid bytes: save it as UTF-8',
    ],
    ['no encoding for bytes that are no text', Buffer.from([1, 0, 2]), 'expected a text in UTF-8'],
  ])('is rejected with %s', (_what, bytes, message) => {
    expect(() => unicodeText(bytes)).toThrow(new Error(message));
  });
});

test('an unknown name of an encoding is rejected', () => {
  expect(decodeLabelled(Buffer.from([0x93, 0x80]), 'iso-8859-1')).toBe('“€');
  expect(() => decodeLabelled(Buffer.from('a'), 'x-none')).toThrow(/x-none/);
});

test('JSON can have no-break spaces between its values, and keeps those in texts', () => {
  expect(parseJson('{\u00a0"a\u00a0b":\u202f"c\\"\u00a0d" }')).toEqual({ 'a\u00a0b': 'c"\u00a0d' });
  expect(() => parseJson('{ "a": 1, }')).toThrow(SyntaxError);
});

test('an integer that would lose digits is rejected', () => {
  expect(parseJson('{ "a": "12345678901234567890", "b": [1, 9007199254740991, 1.5e300] }')).toMatchObject({
    b: [1, 9_007_199_254_740_991, 1.5e300],
  });
  expect(() => parseJson('{ "a": [12345678901234567890] }')).toThrow(
    'write "12345678901234567890" in quotes',
  );
});
