// Runs three cells of test/guarantees in `npm test`: `run`, a thread and undo on a real server.
import { defineCells, guaranteeNamed, selectColumns } from '../guarantees/define-cells';
import { useStage } from '../guarantees/stage/use-stage';

const stage = useStage();

defineCells(stage, ['Recorded call', 'Undo'].map(guaranteeNamed), selectColumns('run'));
defineCells(stage, [guaranteeNamed('Tool approval')], selectColumns('thread'));
