/**
 * Runs the rows of `crashes.system.test.ts` on more paths.
 *
 * @jest-environment-options {"maxConcurrency": 32}
 */
import { defineCells, isInLongTests } from './define-cells';
import { CRASH_ROWS } from './rows';
import { useStage } from './stage/use-stage';

defineCells(useStage(), CRASH_ROWS, isInLongTests);
