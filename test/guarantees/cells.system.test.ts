// Runs the rows without a failing process. `-t 'batch row'` selects a column, and `-t '^Undo,'` a row.
import { defineCells, isInCi } from './define-cells';
import { PLAIN_ROWS } from './rows';
import { useStage } from './stage/use-stage';

defineCells(useStage(), PLAIN_ROWS, isInCi);
