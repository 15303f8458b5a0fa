import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { rounds } from '../support/size';
import type { Report } from './simulate';

/** The memory of a process grows with each schedule, so a process runs only this many scenarios. */
const SCENARIOS_PER_PROCESS = rounds(30, 200);
const PARALLEL_PROCESSES = rounds(1, 2);

/** Returns the output of `run.js`, also if it reports violations. */
export function runSimulation(...flags: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [join(__dirname, 'run.js'), ...flags], (error, output) =>
      error !== null && output === '' ? reject(error) : resolve(output),
    );
  });
}

/** Runs the first `count` schedules from the scenario `from` on. Parallel processes may add some more. */
export async function runSchedules(from: number, count: number): Promise<Report> {
  const total: Report = { schedules: 0, scenarios: 0, withBlocks: 0, crashes: {}, violations: [] };
  let next = from;
  const runProcesses = async (): Promise<void> => {
    while (total.schedules < count) {
      const flags = [
        `--from=${next}`,
        `--scenarios=${SCENARIOS_PER_PROCESS}`,
        `--schedules=${count - total.schedules}`,
      ];
      next += SCENARIOS_PER_PROCESS;
      addReport(total, JSON.parse(await runSimulation(...flags)) as Report);
    }
  };
  await Promise.all(Array.from({ length: PARALLEL_PROCESSES }, runProcesses));
  return total;
}

function addReport(total: Report, part: Report): void {
  total.schedules += part.schedules;
  total.scenarios += part.scenarios;
  total.withBlocks += part.withBlocks;
  total.violations.push(...part.violations);
  for (const [point, crashes] of Object.entries(part.crashes))
    total.crashes[point] = (total.crashes[point] ?? 0) + crashes;
}
