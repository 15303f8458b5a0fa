import { homedir } from 'node:os';
import { join } from 'node:path';
import { CadreError } from '../../core/errors/failures';
import { withFileLock } from './file-lock';
import { type Environment, runCommand } from './run-command';
import { downloadWithSdk } from './sdk-download';
import { type InstallMethod, findOnPath, firstThatWorks, installAt, isExecutable } from './install-methods';

/** The newest version that `go install` accepts. Later versions have a `replace` directive in go.mod. */
const CLI_VERSION = 'v1.5.1';
const CLI_MODULE = `github.com/temporalio/cli/cmd/temporal@${CLI_VERSION}`;

/** Server version in {@link CLI_VERSION}. */
const BUILT_SERVER = '1.29.1';

/** Version of Temporal's CLI on conda-forge. It contains server 1.31.0. */
const CONDA_VERSION = '1.7.0';
const CONDA_PACKAGE = `temporalio-cli=${CONDA_VERSION}`;

const BUILD_TIMEOUT = 30 * 60_000;
const CONDA_TIMEOUT = 10 * 60_000;
const VERSION_TIMEOUT = 10_000;

export interface BinaryOptions {
  /** Receives progress messages for the user, one line each. */
  readonly say: (line: string) => void;
  readonly cacheFolder: string;
  /**
   * Environment with PATH, HOME, CADRE_TEMPORAL_BINARY and CADRE_TEST_SERVER_BINARY. Default: that of this
   * process.
   */
  readonly environment?: Environment;
  readonly signal?: AbortSignal;
  /** Time between progress messages, in ms. Default: 30,000. */
  readonly aliveInterval?: number;
  /** True: use only installed programs, without a download or build. Default: false. */
  readonly atHand?: boolean;
  /** Downloads a server. Default: with the SDK. */
  readonly download?: typeof downloadWithSdk;
}

export interface ServerBinaryOptions extends BinaryOptions {
  /** Oldest accepted server version, such as `1.31`. Default: any. */
  readonly minServer?: string;
}

/**
 * Returns the path of a working Temporal CLI. Uses the one that `CADRE_TEMPORAL_BINARY` names. Otherwise
 * tries in this order: `temporal` on PATH, the cache folder, the SDK's download, conda-forge's build, and a
 * build with Go. The last three fill the cache. A CLI whose server is older than `minServer` is skipped, or
 * refused if `CADRE_TEMPORAL_BINARY` names it. Throws ServerUnavailable with the reason for each attempt.
 */
export async function fetchServerBinary(options: ServerBinaryOptions): Promise<string> {
  const environment = options.environment ?? process.env;
  const { minServer } = options;
  const check = (path: string): Promise<string> => verified(path, environment, minServer);
  const given = environment['CADRE_TEMPORAL_BINARY'];
  if (given) return givenBinary('CADRE_TEMPORAL_BINARY', given, () => check(given));
  const cache = new Cache(options.cacheFolder, check);
  const atHand: InstallMethod[] = [
    {
      name: '`temporal` on PATH',
      attempt: async () => check(await findOnPath('temporal', environment)),
    },
    { name: `the cache, ${cache.folder}`, attempt: () => cache.find() },
  ];
  const fetches: InstallMethod[] = [
    {
      name: "the SDK's download",
      attempt: () => cache.fill(options, () => download(cache.downloaded, options)),
    },
    {
      name: `conda-forge's ${CONDA_PACKAGE}`,
      attempt: () => cache.fill(options, () => installWithConda(cache.conda, options)),
    },
    {
      name: `go install ${CLI_MODULE}`,
      attempt: async () => {
        // Check the version before a build that takes minutes.
        requireServer(BUILT_SERVER, minServer);
        return cache.fill(options, () => build(cache.built, options));
      },
    },
  ];
  return firstThatWorks('Temporal server', options.atHand ? atHand : [...atHand, ...fetches], options);
}

/**
 * Checks a program that the user has set in the environment. Throws ServerUnavailable if it does not work,
 * instead of trying another one.
 */
export async function givenBinary(
  variable: string,
  path: string,
  check: () => Promise<string>,
): Promise<string> {
  try {
    return await check();
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CadreError('ServerUnavailable', `${variable} names ${path}, which cannot be used: ${reason}`, {
      cause,
    });
  }
}

/** Programs that were downloaded or built earlier. */
class Cache {
  readonly folder: string;
  readonly built: string;
  readonly conda: string;
  readonly downloaded: string;

  constructor(
    cacheFolder: string,
    /** Throws if the program cannot be used. */
    private readonly check: (path: string) => Promise<string>,
  ) {
    this.folder = join(cacheFolder, 'bin');
    this.built = join(this.folder, `temporal-${CLI_VERSION}`);
    this.conda = join(this.folder, `temporal-conda-${CONDA_VERSION}`);
    this.downloaded = join(this.folder, 'temporal-sdk');
  }

  /** Returns the first usable program. If there is none, throws the error of the last one. */
  async find(): Promise<string> {
    let reason: unknown = new Error('nothing found');
    for (const path of [this.conda, this.downloaded, this.built]) {
      if (!(await isExecutable(path))) continue;
      try {
        return await this.check(path);
      } catch (error) {
        reason = error;
      }
    }
    throw reason;
  }

  /** Calls `fetch`, unless another process has just filled the cache. */
  async fill({ say, signal }: BinaryOptions, fetch: () => Promise<string>): Promise<string> {
    const onWait = (): void => say('Another process is fetching the Temporal server; waiting for it.');
    return withFileLock(join(this.folder, 'temporal.lock'), { signal, onWait }, () =>
      this.find().catch(async () => this.check(await fetch())),
    );
  }
}

/** Throws if the program is not Temporal's CLI or if its server is too old. */
async function verified(
  path: string,
  environment: Environment,
  minServer: string | undefined,
): Promise<string> {
  const output = await runCommand(path, ['--version'], { environment, timeout: VERSION_TIMEOUT });
  const version = /\bserver (\d+\.\d+[\d.]*)/i.exec(output)?.[1];
  if (version === undefined) throw new Error(`${path} is not Temporal's CLI`);
  requireServer(version, minServer);
  serverVersions.set(path, version);
  return path;
}

const serverVersions = new Map<string, string>();

/** Returns the server version of a program that {@link fetchServerBinary} has returned. */
export function serverVersionOf(binary: string): string | undefined {
  return serverVersions.get(binary);
}

function requireServer(version: string, minServer: string | undefined): void {
  if (minServer !== undefined && isOlder(version, minServer))
    throw new Error(`it has Temporal server ${version}, but ${minServer} or newer is needed`);
}

/** True if `version` is older than `than`. Compares only as many numbers as `than` has. */
export function isOlder(version: string, than: string): boolean {
  const numbers = version.split('.').map(Number);
  for (const [index, wanted] of than.split('.').map(Number).entries()) {
    const number = numbers[index] ?? 0;
    if (number !== wanted) return number < wanted;
  }
  return false;
}

async function download(target: string, options: BinaryOptions): Promise<string> {
  options.say('Downloading a Temporal server. This happens once (about 50 MB, usually under a minute).');
  const environment = options.environment ?? process.env;
  return (options.download ?? downloadWithSdk)('dev-server', target, {
    environment,
    signal: options.signal,
  });
}

async function installWithConda(target: string, options: BinaryOptions): Promise<string> {
  const environment = options.environment ?? process.env;
  const micromamba = await findOnPath('micromamba', environment);
  options.say(
    'The download failed. Installing the server from conda-forge instead (110 MB, usually under a minute).',
  );
  return installAt(target, async (folder) => {
    const prefix = join(folder, 'prefix');
    const args = [
      'create',
      '-y',
      '-q',
      '-p',
      prefix,
      '--override-channels',
      '-c',
      'conda-forge',
      CONDA_PACKAGE,
    ];
    await runCommand(micromamba, args, {
      // Unpack the package in this temporary folder too. Only the program is kept.
      environment: { ...environment, CONDA_PKGS_DIRS: join(folder, 'packages') },
      folder,
      signal: options.signal,
      timeout: CONDA_TIMEOUT,
    });
    return join(prefix, 'bin', 'temporal');
  });
}

async function build(target: string, options: BinaryOptions): Promise<string> {
  const environment = options.environment ?? process.env;
  const go = await findOnPath('go', environment);
  options.say(
    'The download failed. Building the server with Go instead (2 to 4 minutes on two cores, longer on a slow network). ' +
      "The build leaves up to 4 GB in Go's caches. To remove them: go clean -cache -modcache",
  );
  const { signal } = options;
  return installAt(target, async (folder) => {
    const interval = options.aliveInterval ?? 30_000;
    const check = (elapsed: number): undefined => {
      options.say(`  still building the Temporal server (${duration(elapsed)})`);
    };
    await runCommand(go, ['install', '-ldflags=-s -w', CLI_MODULE], {
      environment: buildEnvironment(environment, folder),
      folder,
      signal,
      timeout: BUILD_TIMEOUT,
      watch: { interval, check },
    });
    return join(folder, 'temporal');
  });
}

/**
 * Returns the environment of the Go build. It builds for this machine even if the user cross-compiles, needs
 * no C compiler, and works without HOME.
 */
function buildEnvironment(environment: Environment, folder: string): Environment {
  const { GOOS: _os, GOARCH: _architecture, ...rest } = environment;
  return { ...rest, HOME: rest['HOME'] || homedir(), GOBIN: folder, CGO_ENABLED: '0' };
}

function duration(elapsed: number): string {
  const seconds = Math.round(elapsed / 1000);
  return seconds < 60 ? `${seconds} s` : `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
}
