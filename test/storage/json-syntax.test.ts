import { readJsonFile } from '../../src/util/files/text-file';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

test.each([
  ['a trailing comma in a list', '"b": [1,]}', 9],
  ['a trailing comma in an object', '"b": 1,}', 8],
  ['a missing comma', '"b": 1 "c": 2}', 8],
  ['single quotes', `"b": 'c'}`, 6],
  ['a comment', '// note\n}', 1],
  ['an open string', '"b": "c\n}', 8],
  ['a misspelled word', '"b": tru\n}', 9],
  ['a missing end', '"b": 1\n\n', 7],
  ['text after the end', '"b": 1}}', 8],
])('the error for %s has its line and column', (_what, rest, column) => {
  const file = folder.write('plan.json', `{\r\n"a":\u00a0[true, -1.5e+3, "\\u00e4\\n"],\r\n${rest}`);
  expect(() => readJsonFile(file)).toThrow(new RegExp(`^line 3, column ${column}: .+$`));
});
