// Uses real files. To test changes between the check and the use of a file, a mock of the file system makes
// them.
import {
  existsSync,
  linkSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileTools, insideRoot, modelAgent } from '../../../src';
import { callTool } from './call-tool';
import { TemporaryFolder } from '../../support/temporary-folder';

/**
 * Actions before files and folders are opened or used, and whether the system returns the path of a handle.
 */
const mockSystem = {
  beforeOpen: undefined as (() => void) | undefined,
  /** Called before a folder is listed or created. */
  beforeUse: undefined as (() => void) | undefined,
  saysPaths: true,
};
jest.mock('node:fs/promises', () => {
  const actual: Record<string, (...given: unknown[]) => unknown> = jest.requireActual('node:fs/promises');
  return {
    ...actual,
    open: (...given: unknown[]) => {
      mockSystem.beforeOpen?.();
      return actual['open']?.(...given);
    },
    readdir: (...given: unknown[]) => {
      mockSystem.beforeUse?.();
      return actual['readdir']?.(...given);
    },
    mkdir: (...given: unknown[]) => {
      mockSystem.beforeUse?.();
      return actual['mkdir']?.(...given);
    },
    readlink: (...given: unknown[]) =>
      mockSystem.saysPaths ? actual['readlink']?.(...given) : Promise.reject(new Error('no /proc')),
  };
});

const folder = TemporaryFolder.ofEachTest();
let root: string;
beforeEach(() => {
  root = join(folder.path, 'root');
  folder.write('root/notes/today.md', 'sun');
  folder.write('outside/secret.md', 'the secret');
  mockSystem.beforeOpen = undefined;
  mockSystem.beforeUse = undefined;
  mockSystem.saysPaths = true;
});

const read = (path: string, from?: number): Promise<unknown> =>
  callTool(fileTools({ root }).readFile, { path, from });
const list = (path?: string): Promise<unknown> => callTool(fileTools({ root }).listFiles, { path });
const write = (path: string, text: string): Promise<unknown> =>
  callTool(fileTools({ root, write: true }).writeFile, { path, text });
const outside = (): string => readFileSync(join(folder.path, 'outside/secret.md'), 'utf8');

/** Paths that lead out of the root, by their notation. */
const WAYS_OUT = [
  '../outside/secret.md',
  'notes/../../outside/secret.md',
  'notes/..',
  '..',
  './../outside/secret.md',
  '/etc/passwd',
  '//etc/passwd',
  '..\\outside\\secret.md',
  'notes\\today.md',
  '\\\\server\\share\\file',
  'C:\\Windows\\win.ini',
  'C:/Windows/win.ini',
  'c:secret.md',
  'notes/today.md\0.png',
  '\0',
];

describe('a path', () => {
  test.each(WAYS_OUT)('such as %j is rejected by all tools', async (path) => {
    await expect(read(path)).rejects.toThrow(/cannot be used/);
    await expect(list(path)).rejects.toThrow(/cannot be used/);
    await expect(write(path, 'gone')).rejects.toThrow(/cannot be used/);
    await expect(insideRoot(root, path)).rejects.toThrow(/cannot be used/);
    expect(outside()).toBe('the secret');
  });

  test('that only starts like the root is outside', async () => {
    folder.write('root-2/a.md', 'x');
    symlinkSync('../root-2', join(root, 'beside'));
    await expect(read('beside/a.md')).rejects.toThrow(/leads out of the folder/);
  });

  test('that starts with two dots can be inside', async () => {
    folder.write('root/..notes', 'dots');
    expect(await read('..notes')).toEqual({ text: 'dots', bytes: 4 });
  });

  test('can be resolved for custom tools, even if it does not exist yet', async () => {
    const real = realpathSync(root);
    symlinkSync('notes', join(root, 'alias'));
    expect(await insideRoot(root, 'alias/today.md')).toBe(join(real, 'notes/today.md'));
    expect(await insideRoot(root, 'alias/new/deep.md')).toBe(join(real, 'notes/new/deep.md'));
    expect(await insideRoot(root, '.')).toBe(real);
    await expect(insideRoot(join(root, 'none'), 'a')).rejects.toMatchObject({ type: 'ConfigInvalid' });
  });

  test('in an error is the given one, without the location of the root', async () => {
    const error = await read('notes/none.md').catch((thrown: unknown) => thrown as Error);
    expect((error as Error).message).toBe('"notes/none.md" does not exist');
    await expect(read('notes/today.md/x')).rejects.toThrow(
      '"notes/today.md/x" is not a folder, or not in one',
    );
    await expect(read('a'.repeat(300))).rejects.toThrow(/is too long/);
  });
});

describe('a link', () => {
  test('can be followed only inside the root', async () => {
    symlinkSync('notes/today.md', join(root, 'in.md'));
    symlinkSync('../outside/secret.md', join(root, 'out.md'));
    symlinkSync(join(folder.path, 'outside'), join(root, 'out'));
    symlinkSync('out.md', join(root, 'twice.md'));
    symlinkSync('ring', join(root, 'ring'));
    symlinkSync('../outside/new.md', join(root, 'dangling.md'));
    expect(await read('in.md')).toMatchObject({ text: 'sun' });
    await write('in.md', 'rain');
    expect(readFileSync(join(root, 'notes/today.md'), 'utf8')).toBe('rain');
    for (const path of ['out.md', 'out/secret.md', 'twice.md', 'ring', 'dangling.md']) {
      await expect(read(path)).rejects.toThrow(/leads out of the folder|broken link/);
      await expect(write(path, 'gone')).rejects.toThrow(/leads out of the folder|broken link/);
    }
    await expect(write('out/new/file.md', 'gone')).rejects.toThrow(/leads out of the folder/);
    await expect(list('out')).rejects.toThrow(/leads out of the folder/);
    expect(outside()).toBe('the secret');
    expect(readdirSync(join(folder.path, 'outside'))).toEqual(['secret.md']);
  });

  /** Replaces a folder with a link that leads out of the root, between the check and the use. */
  function swap(): void {
    renameSync(join(root, 'notes'), join(root, 'was'));
    symlinkSync(join(folder.path, 'outside'), join(root, 'notes'));
  }

  function swapAtOpen(nth: number): void {
    let opened = 0;
    mockSystem.beforeOpen = () => {
      opened += 1;
      if (opened === nth) swap();
    };
  }

  test('that leads out of the root is also rejected for custom tools', async () => {
    symlinkSync('../outside', join(root, 'out'));
    await expect(insideRoot(root, 'out/secret.md')).rejects.toThrow(/leads out of the folder/);
    await expect(insideRoot(root, 'out/new/file.md')).rejects.toThrow(/leads out of the folder/);
  });

  test('that is made after a folder was opened does not change which folder is used', async () => {
    mockSystem.beforeUse = swap;
    expect(await list('notes')).toEqual({ entries: [{ name: 'today.md', kind: 'file', bytes: 3 }] });
    rmSync(join(root, 'notes'));
    renameSync(join(root, 'was'), join(root, 'notes'));
    await expect(write('notes/new/file.md', 'x')).rejects.toThrow(/does not exist/);
    expect(existsSync(join(root, 'was/new'))).toBe(true);
    expect(readdirSync(join(folder.path, 'outside'))).toEqual(['secret.md']);
  });

  describe.each([
    ['if the system reports the path of a handle', true],
    ['if it does not', false],
  ])('that is made between the check and the use, %s,', (_where, saysPaths) => {
    beforeEach(() => {
      mockSystem.saysPaths = saysPaths;
      folder.write('root/notes/secret.md', 'harmless');
    });

    test('is not followed for reading', async () => {
      swapAtOpen(1);
      await expect(read('notes/secret.md')).rejects.toThrow(/leads out of the folder/);
    });

    test('is not read instead of the file', async () => {
      mockSystem.beforeOpen = () => {
        rmSync(join(root, 'notes/secret.md'));
        symlinkSync(join(folder.path, 'outside/secret.md'), join(root, 'notes/secret.md'));
        mockSystem.beforeOpen = undefined;
      };
      await expect(read('notes/secret.md')).rejects.toThrow(/broken link/);
    });

    test('is not followed for listing', async () => {
      folder.write('root/notes/deep/a.md', 'x');
      folder.write('outside/deep/b.md', 'x');
      swapAtOpen(1);
      await expect(list('notes/deep')).rejects.toThrow(/leads out of the folder/);
    });

    test.each([1, 2])('is not followed for writing (before open %i)', async (nth) => {
      swapAtOpen(nth);
      await write('notes/secret.md', 'gone').catch((error: unknown) => {
        expect(String(error)).toMatch(/cannot be used|leads out|broken link|not a folder|does not exist/);
      });
      expect(outside()).toBe('the secret');
      expect(readdirSync(join(folder.path, 'outside'))).toEqual(['secret.md']);
    });

    test.each([1, 2, 3])('gets no folder behind it (before open %i)', async (nth) => {
      swapAtOpen(nth);
      await write('notes/new/file.md', 'gone').catch(() => undefined);
      expect(existsSync(join(folder.path, 'outside/new'))).toBe(false);
    });
  });
});

describe('readFile', () => {
  test('reads a limited size per call, in whole characters, and the rest in further calls', async () => {
    const text = 'a€b😀c€€é'.repeat(7);
    folder.write('root/long.md', text);
    const { readFile } = fileTools({ root, maxBytes: 5 });
    let all = '';
    let from: number | undefined = 0;
    for (let calls = 0; from !== undefined && calls < 200; calls += 1) {
      const part = (await callTool(readFile, { path: 'long.md', from })) as { text: string; next?: number };
      all += part.text;
      from = part.next;
    }
    expect(all).toBe(text);
    expect(await read('long.md', 1_000_000)).toEqual({ text: '', bytes: Buffer.byteLength(text) });
  });

  test.each([
    ['windows-1252', 'latin1', 'Das Café öffnet um sieben Uhr.\n', { encoding: 'windows-1252' }],
    ['UTF-16LE', 'utf16le', '\ufeffDas Café öffnet – пять €.\n', {}],
  ] as const)('reads %s in parts, and reports that', async (encoding, bytes, line, options) => {
    const text = line.repeat(20);
    writeFileSync(join(root, 'old.txt'), Buffer.from(text, bytes));
    const { readFile } = fileTools({ root, maxBytes: 333, ...options });
    let all = '';
    let from: number | undefined = 0;
    for (let calls = 0; from !== undefined && calls < 50; calls += 1) {
      const part = (await callTool(readFile, { path: 'old.txt', from })) as { text: string; next?: number };
      expect(part).toMatchObject({ encoding });
      all += part.text;
      from = part.next;
    }
    expect(all).toBe(text);
  });

  test('drops a character that `from` cuts', async () => {
    folder.write('root/a.md', '😀é');
    writeFileSync(join(root, 'b.md'), '\ufeffab', 'utf16le');
    expect([await read('a.md', 1), await read('b.md', 3)]).toMatchObject([{ text: 'é' }, { text: 'b' }]);
  });

  test('rejects files that are not text, folders, and endless files', async () => {
    folder.write('root/a.bin', 'a\0b');
    execFileSync('mkfifo', [join(root, 'pipe')]);
    await expect(read('a.bin')).rejects.toThrow('"a.bin" is not a text');
    await expect(read('notes')).rejects.toThrow('"notes" is not a file');
    await expect(read('pipe')).rejects.toThrow('"pipe" is not a file');
  });
});

test('listFiles returns names, kinds and sizes, and marks links', async () => {
  symlinkSync('../outside', join(root, 'link'));
  folder.write('root/.hidden', 'h');
  expect(await list()).toEqual({
    entries: [
      { name: '.hidden', kind: 'file', bytes: 1 },
      { name: 'link', kind: 'link' },
      { name: 'notes', kind: 'folder' },
    ],
  });
  expect(await list('notes')).toEqual({ entries: [{ name: 'today.md', kind: 'file', bytes: 3 }] });
  await expect(list('notes/today.md')).rejects.toThrow(/is not a folder/);
});

describe('writeFile', () => {
  test('creates folders, replaces files, keeps their mode, and leaves no other files', async () => {
    folder.script('root/run.sh', 'true');
    expect(await write('new/deep/a.md', 'sün')).toEqual({ bytes: 4 });
    expect(readFileSync(join(root, 'new/deep/a.md'), 'utf8')).toBe('sün');
    await write('run.sh', 'false');
    expect(readFileSync(join(root, 'run.sh'), 'utf8')).toBe('false');
    expect(statSync(join(root, 'run.sh')).mode & 0o777).toBe(0o755);
    expect(readdirSync(join(root, 'new/deep'))).toEqual(['a.md']);
  });

  test('leaves a file untouched that cannot be decoded, and says why', async () => {
    const content = Buffer.from('city\nKöln', 'latin1');
    writeFileSync(join(root, 'old.csv'), content);
    const reason = /"old\.csv" is not valid UTF-8 in line 2.* save it as UTF-8/;
    await expect(read('old.csv')).rejects.toThrow(reason);
    await expect(write('old.csv', 'city')).rejects.toThrow(reason);
    expect(readFileSync(join(root, 'old.csv'))).toEqual(content);
  });

  test('writes in the stated encoding, and refuses a character that it lacks', async () => {
    const { writeFile } = fileTools({ root, write: true, encoding: 'windows-1252' });
    await callTool(writeFile, { path: 'a.csv', text: '5 €' });
    await expect(callTool(writeFile, { path: 'a.csv', text: 'Łódź' })).rejects.toThrow(
      '"Ł" cannot be written',
    );
    expect(readFileSync(join(root, 'a.csv'), 'latin1')).toBe('5 \x80');
  });

  test('does not change the other name of a hard-linked file', async () => {
    linkSync(join(folder.path, 'outside/secret.md'), join(root, 'hard.md'));
    await write('hard.md', 'mine');
    expect(outside()).toBe('the secret');
    expect(readFileSync(join(root, 'hard.md'), 'utf8')).toBe('mine');
  });

  test('rejects folders, and a text that is too long', async () => {
    mkdirSync(join(root, 'folder'));
    await expect(write('folder', 'x')).rejects.toThrow('"folder" is not a file');
    await expect(write('.', 'x')).rejects.toThrow('"." is a folder');
    const { writeFile } = fileTools({ root, write: true, maxBytes: 3 });
    await expect(callTool(writeFile, { path: 'a', text: 'sün' })).rejects.toThrow(/it has 4 bytes, 3 are/);
  });
});

test('fileTools returns read tools, and a write tool only on request', () => {
  expect(Object.keys(fileTools({ root }))).toEqual(['readFile', 'listFiles']);
  expect(Object.keys(fileTools({ root, write: false }))).toEqual(['readFile', 'listFiles']);
  const tools = fileTools({ root, write: true });
  expect(Object.values(tools).map(({ effect }) => effect)).toEqual(['read', 'read', 'write']);
  const described = { description: 'a', instructions: 'a', model: 'openai/gpt-5-mini' };
  expect(() => modelAgent({ name: 'clerk', ...described, tools })).not.toThrow();
});

test.each([
  { root: '' },
  { root: 3 },
  { root: 'a', maxBytes: 0 },
  { root: 'a', maxBytes: 1.5 },
  { root: 'a', write: 1 },
  { root: 'a', encoding: 'ansi' },
])('fileTools rejects %j', (options) => {
  expect(() => fileTools(options as unknown as { root: string })).toThrow(/of fileTools to be/);
});
