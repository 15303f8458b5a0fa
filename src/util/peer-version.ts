/**
 * Checks the version of an optional peer dependency when Cadre uses it. package.json accepts any version, because npm
 * would enforce a range even in a project that uses the package only for itself.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CadreError } from '../core/errors/failures';

type Range = `${'^' | '~'}${number}.${number}.0`;

interface Manifest {
  readonly version?: string;
}

export const PEER_RANGES: Readonly<Record<string, Range>> = {
  '@redis/client': '^6.4.0',
  // The default shell relies on internals of this package.
  'just-bash': '~3.6.0',
  mammoth: '^1.13.0',
  pg: '^8.13.0',
  unpdf: '^3.1.0',
};

/** Throws a failure of `type` if the installed version is unsupported. `subject` begins the message. */
export function checkPeerVersion(
  name: string,
  subject: string,
  type: 'ConfigInvalid' | 'InputInvalid',
): void {
  const problem = findVersionProblem(name);
  if (problem !== undefined) throw new CadreError(type, `${subject} ${problem}`);
}

/**
 * Returns the end of a sentence ("requires version…") if the installed version of an optional peer is unsupported.
 * Returns undefined if the version is unknown, since loading reports a missing package.
 */
export function findVersionProblem(name: string): string | undefined {
  const range = PEER_RANGES[name];
  if (range === undefined) return undefined;
  // Bundlers may replace `__dirname` with a path that does not exist.
  const { version } =
    requireManifest(name) ?? findManifest(name, __dirname) ?? findManifest(name, process.cwd()) ?? {};
  if (version === undefined || isInRange(version, range)) return undefined;
  return `requires version ${range} of the package ${name}, found ${version}: ${formatInstall(name)}`;
}

/** Returns the command that installs a supported version of a package. */
export function formatInstall(name: string): string {
  const range = PEER_RANGES[name];
  return range === undefined ? `npm install ${name}` : `npm install "${name}@${range}"`;
}

function isInRange(version: string, range: Range): boolean {
  const [major, minor = 0] = version.split('.').map(Number);
  const [wantedMajor, wantedMinor = 0] = range.slice(1).split('.').map(Number);
  return major === wantedMajor && (range.startsWith('^') ? minor >= wantedMinor : minor === wantedMinor);
}

/**
 * Loads a package.json by a literal path, so that bundlers include it. The other two peers do not export that file:
 * unpdf stays outside of bundles, and `cadre build lambda` checks just-bash.
 */
function requireManifest(name: string): Manifest | undefined {
  try {
    if (name === '@redis/client') return require('@redis/client/package.json') as Manifest;
    if (name === 'mammoth') return require('mammoth/package.json') as Manifest;
    if (name === 'pg') return require('pg/package.json') as Manifest;
  } catch {
    // The package is missing, or this version does not export the file.
  }
  return undefined;
}

function findManifest(name: string, folder: string): Manifest | undefined {
  try {
    const file = join(/* turbopackIgnore: true */ folder, 'node_modules', name, 'package.json');
    return JSON.parse(readFileSync(/* turbopackIgnore: true */ file, 'utf8')) as Manifest;
  } catch {
    return folder === dirname(folder) ? undefined : findManifest(name, dirname(folder));
  }
}
