import { defineArchiveTests } from './archive-tests';

describe.each(['stored', 'stored-encrypted'] as const)('%s', (store) => {
  defineArchiveTests(store);
});
