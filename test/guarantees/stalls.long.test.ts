/**
 * Runs the rows of `stalls.system.test.ts` on more paths.
 *
 * @jest-environment-options {"maxConcurrency": 32}
 */
import { isInLongTests } from './define-cells';
import { defineStallCells } from './stall-cells';

defineStallCells(isInLongTests);
