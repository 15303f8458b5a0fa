// Runs the rows of `cells.system.test.ts` on more paths.
import { defineCells, isInLongTests } from './define-cells';
import { PLAIN_ROWS } from './rows';
import { useStage } from './stage/use-stage';

defineCells(useStage(), PLAIN_ROWS, isInLongTests);
