import type { StartBackend } from './backend';
import { PATIENCE } from './service';
import { Stage } from './stage';

/** Starts a stage before the tests of the file or `describe` block, and closes it afterwards. */
export function useStage(startBackend?: StartBackend): () => Stage {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start(startBackend);
  }, 6 * PATIENCE);
  afterAll(() => stage.close());
  return () => stage;
}
