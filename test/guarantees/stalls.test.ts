/**
 * Runs the rows of stalls on each path. Concurrent cells share a stall, so the kinds of stalls run one after another.
 *
 * @jest-environment-options {"maxConcurrency": 32}
 */
import { HAS_REAL_S3 } from '../support/real-s3';
import { startBucket } from '../support/shared-stores';
import { defineCells } from './define-cells';
import { STALLS } from './rows/stalls';
import { startSharedBackend } from './stage/stalls';
import { useStage } from './stage/use-stage';

(HAS_REAL_S3 ? describe : describe.skip)('with a bucket,', () => {
  const stage = useStage((options) => startSharedBackend(options, startBucket));

  describe.each([...new Set(STALLS.map(({ stall }) => stall))])('%s:', (kind) => {
    defineCells(
      stage,
      STALLS.filter(({ stall }) => stall === kind),
    );
  });
});
