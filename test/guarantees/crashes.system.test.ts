/**
 * Runs the rows of crashes. Concurrent cells share a kill, and the wait for the heartbeat timeout.
 *
 * @jest-environment-options {"maxConcurrency": 32}
 */
import { defineCells, isInCi } from './define-cells';
import { CRASH_ROWS } from './rows';
import { useStage } from './stage/use-stage';

defineCells(useStage(), CRASH_ROWS, isInCi);
