import { HAS_POSTGRES } from '../../support/postgres-server';
import { defineArchiveTests } from './archive-tests';

(HAS_POSTGRES ? describe : describe.skip).each(['stored-encrypted-postgres'] as const)('%s', (store) => {
  defineArchiveTests(store);
});
