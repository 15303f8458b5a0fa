import { compileCodeBlocks } from './code-blocks';
import { PAGES } from './pages';

test('the code of the documents compiles against the types of the package', () => {
  expect(compileCodeBlocks(PAGES)).toEqual([]);
});
