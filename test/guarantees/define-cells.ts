import { LONG } from '../support/long';
import { PATHS, PATH_IDS, type PathId } from './paths';
import type { Path } from './paths/path';
import { GUARANTEES } from './rows';
import type { Guarantee } from './rows/guarantee';
import { PATIENCE } from './stage/service';
import { HAS_CONTROLLER, type Stage } from './stage/stage';

/** Paths of the recommended API. `npm run test:system` runs all their rows. */
const MAIN_PATHS: readonly PathId[] = ['run', 'row', 'row-task', 'thread'];

function testOf(guarantee: Guarantee, path: PathId): jest.It {
  const { host, shortRows }: Path = PATHS[path];
  const isLong =
    !MAIN_PATHS.includes(path) &&
    (guarantee.shortPaths?.includes(path) ?? shortRows?.map(guaranteeNamed).includes(guarantee)) === false;
  if ((isLong && !LONG) || (host === 'lambda' && !HAS_CONTROLLER)) return test.concurrent.skip;
  return guarantee.broken?.[path] === undefined ? test.concurrent : test.concurrent.failing;
}

interface Selection {
  /** Default: all paths. */
  readonly paths?: readonly PathId[];
  /** Names of guarantees. Default: all except the stalls, which need their own stage. */
  readonly rows?: readonly string[];
}

/** Defines a test for each selected guarantee on each selected path. */
export function defineCells(stage: () => Stage, { paths = PATH_IDS, rows }: Selection = {}): void {
  for (const guarantee of rows?.map(guaranteeNamed) ?? GUARANTEES.filter(({ stall }) => !stall)) {
    for (const path of paths.filter((id) => guarantee.except?.[id] === undefined)) {
      const title = `${guarantee.name}, ${PATHS[path].title}: ${guarantee.claim}`;
      testOf(guarantee, path)(
        title,
        () => stage().check(guarantee, path),
        (guarantee.stall ? 6 : 3) * PATIENCE,
      );
    }
  }
}

function guaranteeNamed(name: string): Guarantee {
  const guarantee = GUARANTEES.find((one) => one.name === name);
  if (guarantee === undefined) throw new Error(`Expected the name of a guarantee, got ${name}`);
  return guarantee;
}
