import { join } from 'node:path';
import { ROOT } from '../support/cli';

export const DEMO = join(ROOT, 'examples', 'recall', 'demo.js');
/** Time in ms after which a run of the demo counts as hanging. */
export const TIME_LIMIT = 900_000;
export const SEEDS = Array.from({ length: 10 }, (_, index) => index + 1);

/** Returns each `cadre COMMAND` that the demo has shown, with its output. */
export function listOutputs(stdout: string, command: string): string[] {
  return stdout.split(/^\$ cadre /m).filter((part) => part.startsWith(`${command} `));
}
