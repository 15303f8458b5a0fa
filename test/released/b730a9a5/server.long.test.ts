import { HAS_POSTGRES } from '../../support/postgres-server';
import { defineArchiveTests } from './archive-tests';

describe.each(['stored', 'stored-encrypted'] as const)('%s', (store) => {
  defineArchiveTests(store);
});
(HAS_POSTGRES ? describe : describe.skip).each(['stored-postgres'] as const)('%s', (store) => {
  defineArchiveTests(store);
});
