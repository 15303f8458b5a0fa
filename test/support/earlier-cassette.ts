import { readFileSync, writeFileSync } from 'node:fs';
import type { CassetteFile } from '../../src/testing/cassette/exchange';

/** Rewrites a cassette in the format of 0.7.0 and earlier. */
export function downgradeCassette(path: string): void {
  const file = JSON.parse(readFileSync(path, 'utf8')) as CassetteFile;
  const exchanges = file.exchanges.map(({ request, reply }) => ({ request, reply }));
  writeFileSync(path, JSON.stringify({ cassette: 1, exchanges }));
}
