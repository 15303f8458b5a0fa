// Runs each guarantee on each path. `-t 'batch row'` selects a column, and `-t '^Undo,'` a row.
import { LONG } from '../support/long';
import { PATHS, PATH_IDS, type PathId } from './paths';
import type { Path } from './paths/path';
import { GUARANTEES } from './rows';
import type { Guarantee } from './rows/guarantee';
import { PATIENCE } from './stage/service';
import { HAS_CONTROLLER, Stage } from './stage/stage';

let stage: Stage;
beforeAll(async () => {
  stage = await Stage.start();
}, PATIENCE);
afterAll(() => stage.close());

function testOf({ name, long, broken }: Guarantee, path: PathId): jest.It {
  const { host, shortRows }: Path = PATHS[path];
  const isLong = long ?? shortRows?.includes(name) === false;
  if ((isLong && !LONG) || (host === 'lambda' && !HAS_CONTROLLER)) return test.concurrent.skip;
  return broken?.[path] === undefined ? test.concurrent : test.concurrent.failing;
}

for (const guarantee of GUARANTEES) {
  for (const path of PATH_IDS.filter((id) => guarantee.except?.[id] === undefined)) {
    const title = `${guarantee.name}, ${PATHS[path].title}: ${guarantee.claim}`;
    testOf(guarantee, path)(title, () => stage.check(guarantee, path), 3 * PATIENCE);
  }
}
