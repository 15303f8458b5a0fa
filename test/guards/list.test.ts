// Keeps the list of guards in step with the sources. `npm run test:guards` applies its changes.
import { findProblem } from '../../scripts/guards/check-entry';
import { GUARDS } from './list';

test.each(GUARDS)('the entry "$title" matches its source, and has a test in CI', (guard) => {
  expect(findProblem(guard)).toBeUndefined();
});

test('each guard has its own title', () => {
  const titles = GUARDS.map(({ title }) => title);
  expect(titles).toEqual([...new Set(titles)]);
});

describe('an entry is refused', () => {
  const file = 'test/guards/list.test.ts';
  const valid = {
    file: 'src/cli-kit/exit.ts',
    text: 'done: 0',
    replacement: 'done: 1',
    test: { file, title: 'each guard has its own title' },
  };

  test.each([
    ['if its file is gone', { file: 'src/gone.ts' }, 'got src/gone.ts'],
    ['if its text is gone', { text: 'gone' }, 'found it 0 times'],
    ['if its text is ambiguous', { text: ': 1' }, 'found it 2 times'],
    ['if it changes nothing', { replacement: valid.text }, 'differs from `text`'],
    ['if its test is gone', { test: { file, title: 'gone' } }, 'found 0'],
    ['if it names a group of tests', { test: { file, title: 'an entry is refused' } }, 'found 0'],
    [
      'if CI does not run its file',
      { test: { ...valid.test, file: 'test/a.long.test.ts' } },
      'to run in npm test',
    ],
  ])('%s', (_title, change, problem) => {
    expect(findProblem({ ...valid, ...change })).toContain(problem);
  });
});
