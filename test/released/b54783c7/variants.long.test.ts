import { defineArchiveTests } from './archive-tests';

describe.each(['stored-flat-calls', 'stored-earlier-knowledge', 'stored-earlier-defaults'] as const)(
  '%s',
  (store) => {
    defineArchiveTests(store);
  },
);
