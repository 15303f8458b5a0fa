import { processEnv } from '@next/env';
import fc from 'fast-check';
import { parseEnv } from '../../src/util/env/parse-env';
import { cases } from '../support/size';

test.each(['  ', '\t', '  # remark', '  # OLD="1', 'no assignment', '=nameless'])(
  'the line %j does not affect its neighbours',
  (line) => {
    expect(parseEnv(`A="1"\n${line}\nB="2"\n${line}`)).toEqual({ A: '1', B: '2' });
  },
);

test.each([
  ['\texport  A = a=b c \t# remark', 'a=b c'],
  ['A= ', ''],
  ['A=1\nA=2', '2'],
  ['A="a\\n#b" # remark', 'a\n#b'],
  ["A='a\\n'", 'a\\n'],
  ['A=`a\n  \n  # b\nC=c`', 'a\n  \n  # b\nC=c'],
  ['A="open #1', '"open #1'],
])('%j has the value %j', (line, value) => {
  expect(parseEnv(`${line}\nB=2`)).toEqual({ A: value, B: '2' });
});

test.each([
  ['A="{"type":"service_account"}"', '{"type":"service_account"}'],
  ['A="["ada","bo"]" # remark', '["ada","bo"]'],
  ['A="issue \\"#1\\""', 'issue \\"#1\\"'],
  ['A="a" and b', '"a" and b'],
  ['A: http://shop?page=1', 'http://shop?page=1'],
])('%j has the value %j, as in Next.js', (line, value) => {
  expect(parseEnv(`${line}\nB=2`)).toMatchObject({ A: value, B: '2' });
  expect(parseWithNext(`${line}\nB=2`)).toEqual({ A: value, B: '2' });
});

test.each([
  ['A="C:\\repo"', 'C:\\repo', 'C:\repo'],
  ['A="open #1', '"open #1', '"open'],
  ['A=1\nA: 2', '1', '2'],
  ['A=\n"b"', '', 'b'],
])('%j keeps the value %j of 0.6.0, although Next.js reads %j', (text, value, inNext) => {
  expect([parseEnv(text)['A'], parseWithNext(text)['A']]).toEqual([value, inNext]);
});

describe('in a generated file', () => {
  const name = fc.constantFrom('A', 'B', 'C', 'a.b-c');
  const join = (parts: readonly string[]): string => parts.join('');
  const text = (...parts: string[]): fc.Arbitrary<string> =>
    fc.array(fc.constantFrom(...parts), { maxLength: 8 }).map(join);
  const file = (line: fc.Arbitrary<string>): fc.Arbitrary<string> =>
    fc.array(line, { maxLength: 5 }).map((lines) => lines.join('\n'));
  const quote = fc.constantFrom('"', "'", '`', '');
  const assignment = (operators: string[], value: fc.Arbitrary<string>): fc.Arbitrary<string> =>
    fc
      .tuple(
        fc.constantFrom('', ' ', 'export '),
        name,
        fc.constantFrom(...operators),
        fc.tuple(quote, value).map(([mark, inner]) => mark + inner + mark),
        fc.constantFrom('', ' ', ' # remark', ' # "remark"'),
      )
      .map(join);
  const noise = text('a', 'B=', ' ', '\t', '"', "'", '`', '\\', '\\n', '\\r', '\n', '#', '=', ':', 'é');

  test('the output of `vercel env pull` has the values of Next.js', () => {
    const word = text('a', ' ', "'", '"', '=', ':', '\n', 'é');
    const json = fc.oneof(fc.array(word), fc.dictionary(word, word)).map((value) => JSON.stringify(value));
    const line = fc
      .tuple(name, fc.oneof(json, text('a', ' ', '#', '\n')))
      .map(([key, value]) => `${key}="${value.replaceAll('\n', '\\n')}"`);
    fc.assert(
      fc.property(file(line), (content) => {
        expect(parseEnv(content)).toEqual(parseWithNext(content));
      }),
      cases(500, 50_000),
    );
  });

  test('a value that 0.6.0 read completely stays, and all others are those of Next.js', () => {
    fc.assert(
      fc.property(file(fc.oneof(assignment(['=', ' = ', ': '], noise), noise)), (content) => {
        const { all, complete } = parseAsReleased(content);
        expect(parseEnv(content)).toEqual({ ...all, ...parseWithNext(content), ...complete });
      }),
      cases(3000, 200_000),
    );
  });
});

function parseWithNext(contents: string): NodeJS.Dict<string> {
  const before = { ...process.env };
  const file = { path: '.env', contents, env: {} };
  processEnv([file], undefined, console, true);
  for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name];
  return file.env;
}

/** The parser of 0.6.0. `complete` has the values of which it dropped nothing but a comment. */
function parseAsReleased(text: string): Record<'all' | 'complete', Record<string, string>> {
  const pattern = /(?:^|\n)[ \t]*(?:export +)?([^#=\s][^=\n]*)=[ \t]*("[^"]*"|'[^']*'|`[^`]*`)?([^\n]*)/g;
  const all: Record<string, string> = {};
  const complete: Record<string, string> = {};
  for (const [, key = '', quoted, rest = ''] of text.matchAll(pattern)) {
    const name = key.trim();
    const plain = /^["'`]/.test(rest) ? rest : rest.replace(/[ \t]*(?:#.*)?$/s, '');
    const inner = quoted?.slice(1, -1);
    const value = (quoted?.startsWith('"') ? inner?.replaceAll('\\n', '\n') : inner) ?? plain;
    all[name] = value;
    const harmless = inner?.endsWith('\\') ? /^\s*$/ : /^\s*(?:#|$)/;
    if (quoted === undefined || harmless.test(rest)) complete[name] = value;
    else delete complete[name];
  }
  return { all, complete };
}
