/** Returns the seeds of `CADRE_TEST_SEEDS`, such as `7,40-60`. Default: 1 to `count`. */
export function readSeeds(count: number): number[] {
  return (process.env['CADRE_TEST_SEEDS'] ?? `1-${count}`).split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, index) => first + index);
  });
}

export function splitSeeds(seeds: readonly number[], size: number): number[][] {
  return seeds.flatMap((_seed, index) => (index % size === 0 ? [seeds.slice(index, index + size)] : []));
}
