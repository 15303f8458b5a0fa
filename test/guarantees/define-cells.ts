import { LONG } from '../support/long';
import { PATHS, PATH_IDS, type PathId } from './paths';
import type { Path } from './paths/path';
import { GUARANTEES } from './rows';
import type { Guarantee } from './rows/guarantee';
import { PATIENCE } from './stage/service';
import { HAS_CONTROLLER, type Stage } from './stage/stage';

function testOf({ name, long, broken }: Guarantee, path: PathId): jest.It {
  const { host, shortRows }: Path = PATHS[path];
  const isLong = long ?? shortRows?.includes(name) === false;
  if ((isLong && !LONG) || (host === 'lambda' && !HAS_CONTROLLER)) return test.concurrent.skip;
  return broken?.[path] === undefined ? test.concurrent : test.concurrent.failing;
}

/** Defines a test for each guarantee on each path. */
export function defineCells(stage: () => Stage): void {
  for (const guarantee of GUARANTEES) {
    for (const path of PATH_IDS.filter((id) => guarantee.except?.[id] === undefined)) {
      const title = `${guarantee.name}, ${PATHS[path].title}: ${guarantee.claim}`;
      testOf(guarantee, path)(title, () => stage().check(guarantee, path), 3 * PATIENCE);
    }
  }
}
