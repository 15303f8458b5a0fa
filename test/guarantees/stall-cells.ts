import { HAS_REAL_S3 } from '../support/real-s3';
import { startBucket } from '../support/shared-stores';
import { type SelectCell, defineCells } from './define-cells';
import { STALLS } from './rows/stalls';
import { startSharedBackend } from './stage/stalls';
import { useStage } from './stage/use-stage';

/** Defines the selected cells of stalls, with all stores in a real bucket. */
export function defineStallCells(isSelected: SelectCell): void {
  (HAS_REAL_S3 ? describe : describe.skip)('with a bucket,', () => {
    const stage = useStage((options) => startSharedBackend(options, startBucket));

    describe.each([...new Set(STALLS.map(({ stall }) => stall))])('%s:', (kind) => {
      defineCells(
        stage,
        STALLS.filter(({ stall }) => stall === kind),
        isSelected,
      );
    });
  });
}
