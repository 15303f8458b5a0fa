/** Gives the agents and tasks of a test the defaults that they have in the project's team. */
import { readFileSync } from 'node:fs';
import { configFile } from '../assembly/config';

/**
 * Returns true if the configuration in the working directory calls `defineTeam`. It does not load the file, because that
 * would also load the keys in `.env`.
 */
export function isProjectTeam(): boolean {
  const file = configFile(undefined, process.cwd());
  return file !== undefined && /\bdefineTeam\s*\(/.test(readFileSync(file, 'utf8'));
}
