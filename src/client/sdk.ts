/**
 * Checks that the project has one copy and one version of the Temporal SDK. Packages of different versions do
 * not work together.
 */
import { readFileSync } from 'node:fs';
import { CadreError } from '../core/errors/failures';
import { builtFunction } from '../util/built-function';

const MINIMUM = [1, 24] as const;
/** The packages that Cadre loads in every worker. */
const PACKAGES = ['worker', 'workflow', 'activity', 'client', 'common', 'proto'] as const;

export type SdkPackage = (typeof PACKAGES)[number];

/** A package of the SDK. `version` is absent if the package is not installed. */
export interface SdkCopy {
  readonly name: SdkPackage;
  readonly version?: string;
}

/** Returns the packages of the Temporal SDK that Cadre would load. */
export function sdkCopies(names: readonly SdkPackage[] = PACKAGES): readonly SdkCopy[] {
  if (builtFunction !== undefined) return names.map((name) => ({ name, version: builtFunction?.sdk ?? '' }));
  return names.map((name) => {
    const file = resolved(`@temporalio/${name}/package.json`);
    if (file === undefined) return { name };
    return { name, version: (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version };
  });
}

/** Returns the version of the Temporal SDK that this process uses. */
export function sdkVersion(): string {
  return sdkCopies(['worker'])[0]?.version ?? '';
}

/**
 * Returns a description of the problem with the installed packages, and the command that fixes it. Returns
 * undefined if there is no problem.
 */
export function sdkProblem(copies: readonly SdkCopy[]): string | undefined {
  const wanted = copies.find(({ version }) => version !== undefined && isSupported(version))?.version;
  const wrong = copies.filter(({ version }) => version === undefined || version !== wanted);
  if (wrong.length === 0) return undefined;
  const versions = [...new Set(wrong.map(({ version }) => version))];
  const found = versions.map((version) => {
    const names = wrong.filter((copy) => copy.version === version).map(({ name }) => name);
    return `${names.join(', ')} ${version ?? 'missing'}`;
  });
  const install = wrong.map(({ name }) => `@temporalio/${name}@${wanted ?? MINIMUM[0]}`);
  // If packages are missing, the package that they share may be missing too.
  if (versions.includes(undefined)) install.push('protobufjs@8');
  const expected = wanted ?? `${MINIMUM.join('.')} or newer`;
  return `Expected version ${expected} of all packages of the Temporal SDK, found ${found.join('; ')}. Run: npm install ${install.join(' ')}`;
}

/** Does the same as {@link sdkProblem} for all packages that a worker loads. One command then fixes all of them. */
export function installedSdkProblem(): string | undefined {
  return sdkProblem(sdkCopies());
}

/**
 * Throws SdkMismatch if the packages `names` do not match each other or Cadre. Default: the packages that a
 * worker loads.
 */
export function checkSdk(names?: readonly SdkPackage[]): void {
  const problem = sdkProblem(sdkCopies(names));
  if (problem !== undefined) throw new CadreError('SdkMismatch', installedSdkProblem() ?? problem);
}

/**
 * Throws SdkMismatch if another copy of the SDK made a connection. The native code of Cadre's copy cannot use
 * such a connection. `isOwn`: true if the connection is an instance of the class that Cadre imports.
 */
export function checkConnection(isOwn: boolean): void {
  if (isOwn) return;
  const own = resolved('@temporalio/worker');
  // A test runner may load the same copy twice, which causes no problem.
  const others = Object.keys(require.cache).filter(
    (file) => /@temporalio[\\/]worker[\\/]lib[\\/]index\.js$/.test(file) && file !== own,
  );
  if (others.length === 0) return;
  throw new CadreError(
    'SdkMismatch',
    `The connection comes from another copy of the Temporal SDK than Cadre's: ${others.join(', ')} and ${own}. Keep one copy; npm ls @temporalio/worker shows why there are two`,
  );
}

/** Returns true if a bundler has moved this module out of its package. */
export function isBundled(): boolean {
  return resolved('../client/check-sdk') === undefined;
}

function isSupported(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major === MINIMUM[0] && minor >= MINIMUM[1];
}

function resolved(module: string): string | undefined {
  try {
    return require.resolve(module);
  } catch {
    return undefined;
  }
}
