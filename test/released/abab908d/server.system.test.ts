import { defineArchiveTests } from './archive-tests';

describe.each(['stored-encrypted-bucket'] as const)('%s', (store) => {
  defineArchiveTests(store);
});
