// Uses fake programs for temporal and go, without a server.
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreError } from '../../../src/core/errors/failures';
import {
  type BinaryOptions,
  type ServerBinaryOptions,
  fetchServerBinary,
} from '../../../src/workers/local-server';
import { TemporaryFolder } from '../../support/temporary-folder';

const ANSWER = 'echo "temporal version 1.5.1 (Server 1.29.1, UI 2.42.1)"';
const BUILT = 'temporal-v1.5.1';
const NEWER = 'echo "temporal version 0.0.0-DEV (Server 1.31.0, UI 2.49.1)"';
const FROM_CONDA = 'temporal-conda-1.7.0';
/** Build script that creates a working program. */
const BUILD = [
  'printf "%s\\n" "#!/bin/sh" \'echo "temporal version 1.5.1 (Server 1.29.1)"\' > "$GOBIN/temporal"',
  'chmod 755 "$GOBIN/temporal"',
];

const folder = TemporaryFolder.ofEachTest();
let said: string[];

beforeEach(() => {
  said = [];
  // Tools that the scripts below use.
  for (const tool of ['chmod', 'sleep'])
    folder.script(`path/${tool}`, `PATH=/bin:/usr/bin exec ${tool} "$@"`);
});

const noNetwork = (): Promise<string> => Promise.reject(new Error('no network'));

function fetch(more: Partial<ServerBinaryOptions> = {}): Promise<string> {
  return fetchServerBinary({
    say: (line) => said.push(line),
    cacheFolder: join(folder.path, 'cache'),
    environment: environment(),
    download: noNetwork,
    ...more,
  });
}

/** Returns an environment whose PATH lacks this machine's `go` and `temporal`. */
function environment(more: Record<string, string> = {}): Record<string, string> {
  return { PATH: join(folder.path, 'path'), HOME: folder.path, ...more };
}

async function failureOf(promise: Promise<unknown>): Promise<CadreError> {
  return promise.then(
    () => Promise.reject(new Error('it succeeded')),
    (error: unknown) => error as CadreError,
  );
}

describe('an installed program', () => {
  test('`temporal` on PATH has priority over the cache, without output', async () => {
    const path = folder.script('path/temporal', ANSWER);
    folder.script(`cache/bin/${BUILT}`, ANSWER);
    expect(await fetch()).toBe(path);
    expect(said).toEqual([]);
  });

  test('the cache has priority over a download', async () => {
    const path = folder.script(`cache/bin/${BUILT}`, ANSWER);
    expect(await fetch()).toBe(path);
    expect(said).toEqual([]);
  });

  test('another program named `temporal` is skipped', async () => {
    folder.script('path/temporal', 'echo "a database with history"');
    const path = folder.script(`cache/bin/${BUILT}`, ANSWER);
    expect(await fetch()).toBe(path);
  });

  test('CADRE_TEMPORAL_BINARY has priority over all others', async () => {
    folder.script('path/temporal', ANSWER);
    const path = folder.script('mine', ANSWER);
    expect(await fetch({ environment: environment({ CADRE_TEMPORAL_BINARY: path }) })).toBe(path);
  });

  test('a CADRE_TEMPORAL_BINARY that does not run is not replaced', async () => {
    folder.script('path/temporal', ANSWER);
    const CADRE_TEMPORAL_BINARY = join(folder.path, 'missing');
    const { type, message } = await failureOf(fetch({ environment: environment({ CADRE_TEMPORAL_BINARY }) }));
    expect(type).toBe('ServerUnavailable');
    expect(message).toMatch(/CADRE_TEMPORAL_BINARY names .*missing.*not found/);
  });

  test('nothing is downloaded if only installed programs are allowed', async () => {
    folder.script('path/go', ...BUILD);
    const { message } = await failureOf(fetch({ atHand: true }));
    expect(message).not.toContain('go install');
    expect(said).toEqual([]);
  });
});

describe('with a minimum server version', () => {
  test('an older CLI on PATH and in the cache is skipped', async () => {
    folder.script('path/temporal', ANSWER);
    folder.script(`cache/bin/${BUILT}`, ANSWER);
    const path = folder.script('cache/bin/temporal-sdk', NEWER);
    expect(await fetch({ minServer: '1.31' })).toBe(path);
    expect(await fetch({ minServer: '1.29.1' })).toBe(join(folder.path, 'path', 'temporal'));
  });

  test('an older CADRE_TEMPORAL_BINARY is rejected with both versions', async () => {
    const path = folder.script('mine', ANSWER);
    const options = { environment: environment({ CADRE_TEMPORAL_BINARY: path }), minServer: '1.31' };
    const { type, message } = await failureOf(fetch(options));
    expect(type).toBe('ServerUnavailable');
    expect(message).toMatch(/CADRE_TEMPORAL_BINARY names .*server 1\.29\.1, but 1\.31 or newer is needed/);
  });

  test('a server that would be too old is not built with Go', async () => {
    folder.script('path/go', ...BUILD);
    const { message } = await failureOf(fetch({ minServer: '1.31' }));
    expect(message).toMatch(/go install .*server 1\.29\.1, but 1\.31 or newer is needed/);
    expect(said).not.toContainEqual(expect.stringMatching(/building/));
  });

  test.each([
    ['1.31', true],
    ['1.31.0', true],
    ['1.9', true],
    ['1.31.1', false],
    ['1.32', false],
    ['2.0', false],
  ])('1.31.0 is enough for %s: %s', async (minServer, enough) => {
    folder.script('path/temporal', NEWER);
    const found = fetch({ minServer, atHand: true }).then(
      () => true,
      () => false,
    );
    expect(await found).toBe(enough);
  });
});

describe('a program to install', () => {
  test('a download is announced, kept, and found again', async () => {
    const download: BinaryOptions['download'] = async (_kind, target) => {
      expect(said).toEqual([expect.stringMatching(/^Downloading .*minute/)]);
      return folder.script(target.slice(folder.path.length + 1), ANSWER);
    };
    const path = await fetch({ download });
    expect(path).toBe(join(folder.path, 'cache', 'bin', 'temporal-sdk'));
    expect(await fetch()).toBe(path);
    expect(said).toHaveLength(1);
  });

  test("the build of conda-forge has priority over Go's, and only the program is kept", async () => {
    folder.script('path/go', ...BUILD);
    folder.script(
      'path/micromamba',
      `echo "$@" > "${folder.path}/asked"`,
      'PATH=/bin:/usr/bin',
      'mkdir -p prefix/bin "$CONDA_PKGS_DIRS/temporal"',
      `printf '%s\\n' '#!/bin/sh' '${NEWER}' > prefix/bin/temporal`,
      'chmod 755 prefix/bin/temporal',
    );
    expect(await fetch({ minServer: '1.31' })).toBe(join(folder.path, 'cache', 'bin', FROM_CONDA));
    expect(readFileSync(join(folder.path, 'asked'), 'utf8')).toMatch(
      /-c conda-forge temporalio-cli=1\.7\.0$/m,
    );
    expect(readdirSync(join(folder.path, 'cache', 'bin'))).toEqual([FROM_CONDA]);
  });

  test('a program is built with Go if there is no download, after a note about the duration', async () => {
    folder.script(
      'path/go',
      `echo "$@" CGO_ENABLED=$CGO_ENABLED GOOS=$GOOS > "${folder.path}/asked"`,
      ...BUILD,
    );
    const path = await fetch({ environment: environment({ GOOS: 'plan9' }) });
    expect(path).toBe(join(folder.path, 'cache', 'bin', BUILT));
    expect(readFileSync(join(folder.path, 'asked'), 'utf8')).toMatch(
      /^install .*@v1\.5\.1 CGO_ENABLED=0 GOOS=$/m,
    );
    expect(said.at(-1)).toMatch(/Building the server with Go instead \(2 to 4 minutes/);
    expect(readdirSync(join(folder.path, 'cache', 'bin'))).toEqual([BUILT]);
  });

  test('a long build shows its progress', async () => {
    folder.script('path/go', 'sleep 0.3', ...BUILD);
    await fetch({ aliveInterval: 50 });
    expect(said.filter((line) => /still building .*\(\d+ s\)/.test(line)).length).toBeGreaterThan(1);
  });

  test('two processes at the same time build one program', async () => {
    folder.script('path/go', `echo built >> "${folder.path}/builds"`, 'sleep 0.3', ...BUILD);
    const [one, other] = await Promise.all([fetch(), fetch()]);
    expect(one).toBe(other);
    expect(said.filter((line) => /Building the server with Go/.test(line))).toHaveLength(1);
    expect(said.some((line) => /Another process is fetching/.test(line))).toBe(true);
  });

  test('an aborted build leaves nothing behind', async () => {
    folder.script('path/go', 'sleep 60');
    const abort = new AbortController();
    const say = (line: string): void => {
      if (/building/.test(line)) setImmediate(() => abort.abort(new Error('interrupted')));
    };
    await expect(fetch({ say, signal: abort.signal })).rejects.toThrow('interrupted');
    expect(readdirSync(join(folder.path, 'cache', 'bin'))).toEqual([]);
  });
});

describe('if nothing works', () => {
  test('one error lists all ways and their failures', async () => {
    const error = await failureOf(fetch());
    expect(error.type).toBe('ServerUnavailable');
    const [head, ...ways] = error.message.split('\n');
    expect(head).toMatch(/^Found no Temporal server/);
    expect(ways).toEqual([
      expect.stringMatching(/`temporal` on PATH: not found on PATH/),
      expect.stringMatching(/the cache, .*: nothing found/),
      expect.stringMatching(/the SDK's download: no network/),
      expect.stringMatching(/conda-forge's temporalio-cli=.*: not found on PATH/),
      expect.stringMatching(/go install github\.com.*: not found on PATH/),
    ]);
  });

  test("a failing build gives the compiler's last line", async () => {
    folder.script('path/go', 'echo "go: module lookup disabled" >&2; exit 1');
    const { message } = await failureOf(fetch());
    expect(message).toContain('module lookup disabled');
    expect(existsSync(join(folder.path, 'cache', 'bin', BUILT))).toBe(false);
  });

  test('a cached program that no longer runs is named as the reason', async () => {
    folder.script(`cache/bin/${BUILT}`, 'echo "cannot execute" >&2; exit 126');
    const { message } = await failureOf(fetch({ atHand: true }));
    expect(message).toMatch(/the cache, .*: cannot execute/);
  });
});
