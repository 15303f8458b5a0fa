// Runs a few cells of test/guarantees in `npm test`: `run`, delegation and a thread on a real server.
import { defineCells } from '../guarantees/define-cells';
import { PATIENCE } from '../guarantees/stage/service';
import { Stage } from '../guarantees/stage/stage';

let stage: Stage;
beforeAll(async () => {
  stage = await Stage.start();
}, 3 * PATIENCE);
afterAll(() => stage.close());

defineCells(() => stage, {
  paths: ['run', 'delegation', 'thread'],
  rows: ['Result', 'Recorded call', 'Tool approval', 'Undo after a crash'],
});
