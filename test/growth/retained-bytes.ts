import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

/** Returns the bytes of all reachable objects, strings and buffers. */
export async function measureRetained(): Promise<number> {
  // A buffer is freed only in the turn after its collection.
  for (let round = 0; round < 2; round += 1) await nextTurn().then(() => collect());
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}
