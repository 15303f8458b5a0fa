// Runs each guarantee on each path. `-t 'batch row'` selects a column, and `-t '^Undo,'` a row.
import { defineCells } from './define-cells';
import { PATIENCE } from './stage/service';
import { Stage } from './stage/stage';

let stage: Stage;
beforeAll(async () => {
  stage = await Stage.start();
}, 3 * PATIENCE);
afterAll(() => stage.close());

defineCells(() => stage);
