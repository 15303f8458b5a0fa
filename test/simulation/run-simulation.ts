import { execFile } from 'node:child_process';
import { join } from 'node:path';

/** Returns the output of `run.js`, also if it reports violations. */
export function runSimulation(...flags: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [join(__dirname, 'run.js'), ...flags], (error, output) =>
      error !== null && output === '' ? reject(error) : resolve(output),
    );
  });
}
