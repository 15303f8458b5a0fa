import { readFileSync } from 'node:fs';
import { PREBUILT_BUNDLE } from '../../src/workers/build-id';

// The change of the bundle depends on a line that webpack writes.
test("the modules of Cadre's bundle get the built-in objects from local constants", () => {
  const start = readFileSync(PREBUILT_BUNDLE, 'utf8').slice(0, 1000);
  expect(start).toMatch(/const \{ Array, .*Object, .*\} = globalThis; var __webpack_modules__ =/);
});
