import { LONG, SKIPS_CI_TESTS } from '../support/long';
import { PATHS, PATH_IDS, type PathId } from './paths';
import type { Path } from './paths/path';
import { GUARANTEES } from './rows';
import type { Guarantee } from './rows/guarantee';
import { PATIENCE } from './stage/service';
import { HAS_CONTROLLER, type Stage } from './stage/stage';

/** In ms. It includes the wait for other cells. The stage ends a cell that hangs much earlier. */
const TIME_LIMIT = 8 * PATIENCE;

function testOf(guarantee: Guarantee, path: PathId, isLongOnly: boolean): jest.It {
  const { host, inCi }: Path = PATHS[path];
  const isProofForThreads = path === 'thread' && guarantee.except?.run !== undefined;
  const isInCi = inCi === 'all' || isProofForThreads || inCi.map(guaranteeNamed).includes(guarantee);
  const isSelected = isInCi && !isLongOnly ? !SKIPS_CI_TESTS : LONG;
  if (!isSelected || (host === 'lambda' && !HAS_CONTROLLER)) return test.concurrent.skip;
  return guarantee.broken?.[path] === undefined ? test.concurrent : test.concurrent.failing;
}

/** Defines a test for each of the rows on each of the paths. `isLongOnly`: CI runs no cell on this stage. */
export function defineCells(
  stage: () => Stage,
  rows: readonly Guarantee[],
  paths: readonly PathId[] = PATH_IDS,
  { isLongOnly = false } = {},
): void {
  for (const guarantee of rows) {
    for (const path of paths.filter((id) => guarantee.except?.[id] === undefined)) {
      const title = `${guarantee.name}, ${PATHS[path].title}: ${guarantee.claim}`;
      testOf(guarantee, path, isLongOnly)(title, () => stage().check(guarantee, path), TIME_LIMIT);
    }
  }
}

export function guaranteeNamed(name: string): Guarantee {
  const guarantee = GUARANTEES.find((one) => one.name === name);
  if (guarantee === undefined) throw new Error(`Expected the name of a guarantee, got ${name}`);
  return guarantee;
}
