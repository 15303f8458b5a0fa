import { SOAK } from '../support/size';
import { PATHS, PATH_IDS, type PathId } from './paths';
import type { Path } from './paths/path';
import { GUARANTEES } from './rows';
import type { Guarantee } from './rows/guarantee';
import { PATIENCE } from './stage/service';
import { HAS_CONTROLLER, type Stage } from './stage/stage';

/** In ms. It includes the wait for other cells. The stage ends a cell that hangs much earlier. */
const TIME_LIMIT = 8 * PATIENCE;

export type SelectCell = (guarantee: Guarantee, path: PathId) => boolean;

/** The long tests complete these columns. `postgres-cells.ts` completes that of threads. */
const WHOLE_COLUMNS: readonly PathId[] = ['delegation', 'saga', 'code', 'row', 'lambda', 'call'];

export const isInCi: SelectCell = (guarantee, path) => {
  const { inCi }: Path = PATHS[path];
  const isProofForThreads = path === 'thread' && guarantee.except?.run !== undefined;
  return inCi === 'all' || isProofForThreads || inCi.map(guaranteeNamed).includes(guarantee);
};

/** With `--soak`, the long tests have every cell that CI lacks. */
export const isInLongTests: SelectCell = (guarantee, path) => {
  if (isInCi(guarantee, path)) return false;
  return SOAK || WHOLE_COLUMNS.includes(path) || guarantee.except?.run !== undefined;
};

function testOf(guarantee: Guarantee, path: PathId): jest.It {
  if (PATHS[path].host === 'lambda' && !HAS_CONTROLLER) return test.concurrent.skip;
  return guarantee.broken?.[path] === undefined ? test.concurrent : test.concurrent.failing;
}

/** Defines a test for each selected cell of the rows. */
export function defineCells(stage: () => Stage, rows: readonly Guarantee[], isSelected: SelectCell): void {
  for (const guarantee of rows) {
    const paths = PATH_IDS.filter((id) => guarantee.except?.[id] === undefined && isSelected(guarantee, id));
    for (const path of paths) {
      const title = `${guarantee.name}, ${PATHS[path].title}: ${guarantee.claim}`;
      testOf(guarantee, path)(title, () => stage().check(guarantee, path), TIME_LIMIT);
    }
  }
}

export function selectColumns(...paths: readonly PathId[]): SelectCell {
  return (_guarantee, path) => paths.includes(path);
}

export function guaranteeNamed(name: string): Guarantee {
  const guarantee = GUARANTEES.find((one) => one.name === name);
  if (guarantee === undefined) throw new Error(`Expected the name of a guarantee, got ${name}`);
  return guarantee;
}
