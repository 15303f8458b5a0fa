import { defineArchiveTests } from './archive-tests';

defineArchiveTests('stored');
