import { HAS_POSTGRES } from '../support/postgres-server';
import { startDatabase } from '../support/shared-stores';
import { defineCells, selectColumns } from './define-cells';
import type { Guarantee } from './rows/guarantee';
import { startSharedBackend } from './stage/stalls';
import { useStage } from './stage/use-stage';

/** Defines the cells of `run` and threads, with all stores in a real PostgreSQL. The kinds of stalls run one after another. */
export function definePostgresCells(rows: readonly Guarantee[]): void {
  (HAS_POSTGRES ? describe : describe.skip)('with PostgreSQL,', () => {
    const stage = useStage((options) => startSharedBackend(options, startDatabase));
    const kindOf = ({ stall }: Guarantee): string => stall ?? 'no stall';

    describe.each([...new Set(rows.map(kindOf))])('%s:', (kind) => {
      const ofKind = rows.filter((row) => kindOf(row) === kind);
      defineCells(stage, ofKind, selectColumns('run', 'thread'));
    });
  });
}
