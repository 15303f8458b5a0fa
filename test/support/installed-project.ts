/** Project outside the repository that installs Cadre like a user does. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './cli';
import { TemporaryFolder } from './temporary-folder';

const UNREACHABLE =
  /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ETIMEDOUT|ERR_SOCKET_TIMEOUT|FETCH_ERROR|ENOTCACHED/;
/** If a registry does not answer, npm gives up after about 30 s. */
const PATIENCE = {
  npm_config_fetch_timeout: '15000',
  npm_config_fetch_retries: '1',
  npm_config_prefer_offline: 'true',
};

type Manifest = Readonly<Record<string, unknown>>;
type Lock = { readonly packages: Readonly<Record<string, Record<string, unknown>>> };

export class InstalledProject {
  readonly folder = new TemporaryFolder();
  private readonly removed = new AbortController();

  constructor(
    manifest: Manifest = {},
    private readonly environment: Readonly<Record<string, string>> = {},
  ) {
    this.folder.write(
      'package.json',
      JSON.stringify({ name: 'project', version: '1.0.0', private: true, ...manifest }),
    );
  }

  /**
   * Locks the project's packages to the versions of the repository, because `npm ci` has them in its cache.
   */
  lockAsRepository(): void {
    const { packages, ...lock } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')) as Lock;
    const manifest = JSON.parse(readFileSync(join(this.folder.path, 'package.json'), 'utf8')) as Manifest;
    this.folder.write(
      'package-lock.json',
      JSON.stringify({ ...lock, packages: { ...packages, '': manifest } }),
    );
  }

  /** Runs a package manager. Rejects with a separate message if the registry cannot be reached. */
  async install(command: string, ...args: readonly string[]): Promise<string> {
    try {
      return await this.run(command, ...args);
    } catch (error) {
      if (!(error instanceof Error) || !UNREACHABLE.test(error.message)) throw error;
      throw new Error('This test installs packages, and the npm registry cannot be reached', {
        cause: error,
      });
    }
  }

  /**
   * Runs a command in the project. Resolves to its stdout. Rejects with the whole output if the command
   * fails.
   */
  run(command: string, ...args: readonly string[]): Promise<string> {
    const child = spawn(command, args, {
      cwd: this.folder.path,
      env: { ...outerEnvironment(), ...PATIENCE, ...this.ownFolders(), ...this.environment },
      stdio: ['ignore', 'pipe', 'pipe'],
      signal: this.removed.signal,
      killSignal: 'SIGKILL',
    });
    let [stdout, all] = ['', ''];
    child.stdout.on('data', (chunk: Buffer) => {
      stdout += chunk.toString();
      all += chunk.toString();
    });
    child.stderr.on('data', (chunk: Buffer) => void (all += chunk.toString()));
    return new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code) => {
        if (code === 0) resolve(stdout);
        else reject(new Error(`${command} ${args.join(' ')} ended with ${code}:\n${all}`));
      });
    });
  }

  /** Runs the installed `cadre`. */
  cadre(...args: readonly string[]): Promise<string> {
    return this.run(join(this.folder.path, 'node_modules', '.bin', 'cadre'), ...args);
  }

  private ownFolders(): Record<string, string> {
    const { path } = this.folder;
    return { CADRE_DATA: join(path, 'data'), CADRE_CACHE: join(path, 'cache') };
  }

  /** Removes the folder, and kills commands that still run after a test's timeout. */
  remove(): void {
    this.removed.abort();
    this.folder.remove();
  }
}

/**
 * Packs the built repository into `folder`, without building it again. Returns the tarball and the paths of
 * its files.
 */
export async function packRepository(
  project: InstalledProject,
): Promise<{ readonly tarball: string; readonly files: readonly string[] }> {
  const { path } = project.folder;
  const packed = await project.run(
    'npm',
    'pack',
    ROOT,
    '--ignore-scripts',
    '--json',
    '--pack-destination',
    path,
  );
  const [result] = JSON.parse(packed) as [{ filename: string; files: { path: string }[] }];
  return { tarball: join(path, result.filename), files: result.files.map((file) => file.path) };
}

/** Returns the environment without variables that npm and Cadre's tests set for their own processes. */
function outerEnvironment(): Record<string, string> {
  const kept = Object.entries(process.env).filter(
    ([name]) =>
      !/^(npm_(?!config_(registry|cafile|cache|userconfig))|CADRE_|TEMPORAL_|NODE_(?!EXTRA_CA_CERTS)|INIT_CWD$)/i.test(
        name,
      ),
  );
  return Object.fromEntries(kept) as Record<string, string>;
}
