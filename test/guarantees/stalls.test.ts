// Runs the rows of stalls on each path. A stall affects all cells, so the rows run one after another.
// Jest refuses to load modules between concurrent tests, so load this one now.
// oxlint-disable-next-line import/no-unassigned-import -- see above.
import '@aws-sdk/credential-provider-node';
import { HAS_REAL_S3 } from '../support/real-s3';
import { defineCells } from './define-cells';
import { STALLS } from './rows/stalls';
import { PATIENCE } from './stage/service';
import { Stage } from './stage/stage';
import { startBucketBackend } from './stage/stalls';

(HAS_REAL_S3 || process.env['CI'] ? describe : describe.skip)('with a bucket,', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start(startBucketBackend);
  }, 6 * PATIENCE);
  afterAll(() => stage.close());

  describe.each(STALLS.map(({ name }) => name))('%#', (name) => {
    defineCells(() => stage, { rows: [name] });
  });
});
