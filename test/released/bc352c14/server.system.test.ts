import { defineArchiveTests } from './archive-tests';

describe.each(['stored'] as const)('%s', (store) => {
  defineArchiveTests(store);
});
