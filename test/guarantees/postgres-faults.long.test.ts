/**
 * Runs the rows of crashes and stalls on PostgreSQL. Concurrent cells share a fault.
 *
 * @jest-environment-options {"maxConcurrency": 32}
 */
import { definePostgresCells } from './postgres-cells';
import { CRASH_ROWS } from './rows';
import { STALLS } from './rows/stalls';

definePostgresCells([...CRASH_ROWS, ...STALLS]);
