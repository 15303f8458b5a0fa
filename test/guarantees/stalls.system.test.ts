/**
 * Runs the rows of stalls. Concurrent cells share a stall, so the kinds of stalls run one after another.
 *
 * @jest-environment-options {"maxConcurrency": 32}
 */
import { isInCi } from './define-cells';
import { defineStallCells } from './stall-cells';

defineStallCells(isInCi);
