import { cpus } from 'node:os';
import { usage } from '../../bench/peers/accounting';

export interface Cores {
  /** Average number of cores that this process and its descendants used. */
  readonly used: number;
  /** Average number of cores that no program used. */
  readonly idle: number;
}

/** Starts a measurement. The returned function ends it, and returns undefined on systems other than Linux. */
export function measureCores(): () => Cores | undefined {
  if (process.platform !== 'linux') return () => undefined;
  const before = readTimes();
  return () => {
    const after = readTimes();
    const elapsed = after.at - before.at;
    return { used: (after.used - before.used) / elapsed, idle: (after.idle - before.idle) / elapsed };
  };
}

/** All times are in ms. */
function readTimes(): { at: number; used: number; idle: number } {
  const { fleet: used } = usage({ fleet: [process.pid] }).cpu as { fleet: number };
  return { at: performance.now(), used, idle: cpus().reduce((sum, { times }) => sum + times.idle, 0) };
}
