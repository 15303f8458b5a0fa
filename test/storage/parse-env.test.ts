import { parseEnv } from '../../src/storage/parse-env';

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
