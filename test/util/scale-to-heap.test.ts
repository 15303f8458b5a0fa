import { scaleToHeap } from '../../src/util/scale-to-heap';

const MIB = 1024 ** 2;

test.each([
  [512, 16],
  [4096, 128],
  [16_384, 128],
])('with a heap of %i MiB, a cache of up to 128 MiB has %i MiB', (heap, limit) => {
  expect(scaleToHeap(128 * MIB, heap * MIB)).toBe(limit * MIB);
});
