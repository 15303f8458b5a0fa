/**
 * Runs the programs of a page as a reader does, and compares their output with the page.
 *
 * - A block whose first line is `// NAME.ts` is saved as that file. `<!-- file: NAME -->` before a block does the same.
 * - `<!-- tested -->` before a `console` block runs its commands. One that ends with `&` keeps running.
 * - The output must match line by line. A line `...` skips lines, and `…` skips text within a line. Times, ports and
 *   random ids may differ.
 */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fetchTestServerBinary } from '../../src/workers/local-server';
import { cacheFolder } from '../../src/storage/folders';
import { CLI, Cli, type CliProcess, ROOT, until } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import type { TemporaryFolder } from '../support/temporary-folder';
import { type ReadPage, codeBlocks } from './code-blocks';

/** This folder is in the repository, so that `cadre` and its dependencies are found. */
const FOLDER = join(ROOT, '.cache', 'programs');
const PATIENCE = 180_000;
/** A line that `cadre run` prints if a step takes long. */
const STILL_RUNNING = /^DURATION task running: /;
/** Applies the `node-options` of a page's `.npmrc`, as `npx` does. */
const READ_NPMRC = `[ -f .npmrc ] && export NODE_OPTIONS="$(sed -n 's/^node-options=//p' .npmrc)"`;

const VARYING: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z?)?|\b\d\d:\d\d:\d\d(?:\.\d+)?/g, 'TIME'],
  [/\b\d[\d,.]* ?(?:ms|s|min)\b(?: \d+ s\b)?/g, 'DURATION'],
  [/\b(?:127\.0\.0\.1|localhost):\d+/g, 'ADDRESS'],
  [/\b\d+@[\w.-]+(?:\/(?:[\w.+/-]|:\b)+)?/g, 'WORKER'],
  [/\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b|\b[0-9a-f]{6,}\b/g, 'ID'],
];

function normalise(text: string): string[] {
  const masked = VARYING.reduce((all, [pattern, mask]) => all.replace(pattern, mask), text);
  return masked
    .split('\n')
    .map((line) => line.replace(/\s+/g, ' ').trim())
    .filter((line) => line !== '');
}

/** Returns true if `shown`, the output on a page, describes `actual`. */
export function matchesOutput(shown: string, actual: string): boolean {
  const [expected = [], printed = []] = [shown, actual].map((text) =>
    normalise(text).filter((line) => !STILL_RUNNING.test(line)),
  );
  // The command line reads events from the server, so an agent's own output can overtake them.
  return [true, false].every((isEvent) => {
    const isKept = (line: string): boolean => line.startsWith('DURATION ') === isEvent;
    const pattern = expected.filter((line) => line === '...' || isKept(line)).map(toPattern);
    const text = printed.filter(isKept).map((line) => `${line}\n`);
    return new RegExp(`^${pattern.join('')}$`).test(text.join(''));
  });
}

function toPattern(line: string): string {
  if (line === '...') return '(?:.*\\n)*?';
  return `${line.replace(/[.*+?^${}()|[\]\\]/g, '\\$&').replaceAll('…', '.*')}\\n`;
}

export function hasPrograms(page: string, read?: ReadPage): boolean {
  return codeBlocks(page, read).some(({ note }) => note === 'tested');
}

/** Returns a description of each command whose output differs. It begins with `PAGE:LINE: $ COMMAND`. */
export async function runPrograms(page: string, read?: ReadPage): Promise<string[]> {
  mkdirSync(FOLDER, { recursive: true });
  const path = mkdtempSync(join(FOLDER, 'page-'));
  const testServer = await fetchTestServerBinary({
    cacheFolder: cacheFolder(),
    say: () => undefined,
    atHand: true,
  });
  const server = await startDevServer();
  const cli = new Cli({ path } as TemporaryFolder, {
    TEMPORAL_ADDRESS: server.address,
    CADRE_CACHE: join(FOLDER, 'cache'),
    CADRE_TEST_SERVER_BINARY: testServer,
    PATH: [writeCommands(path), process.env['PATH']].join(delimiter),
  });
  const started: CliProcess[] = [];
  const problems: string[] = [];
  try {
    for (const { code, note, line } of codeBlocks(page, read)) {
      const name = /^file: (\S+)$/.exec(note ?? '')?.[1] ?? /^\/\/ ([\w./-]+\.m?[jt]s)\b/.exec(code)?.[1];
      if (name !== undefined) writeFile(join(path, name), code);
      if (note !== 'tested') continue;
      for (const [, command = '', shown = ''] of code.matchAll(/^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)/gm)) {
        const { actual, matches } = await runCommand(cli, command, shown, started);
        if (!matches)
          problems.push(`${page}:${line}: $ ${command}\nThe page shows:\n${shown}It prints:\n${actual}`);
      }
    }
  } finally {
    for (const one of started) killGroup(one);
    await cli.stop();
    await server.stop();
    rmSync(path, { recursive: true, force: true });
  }
  return problems;
}

async function runCommand(
  cli: Cli,
  command: string,
  shown: string,
  started: CliProcess[],
): Promise<{ actual: string; matches: boolean }> {
  const line = command.replace(/\s+# .*$/, '').replace(/\bnpx (?:--no-install )?(cadre|tsx|jest)\b/g, '$1');
  const keepsRunning = /\s&$/.test(line);
  const child = cli.spawn('setsid', [
    'bash',
    '-o',
    'pipefail',
    '-c',
    `exec 2>&1\n${line.replace(/\s&$/, '')}`,
  ]);
  started.push(child);
  let hasEnded = false;
  void child.ended.then(() => (hasEnded = true));
  const isReady = (): boolean => keepsRunning && matchesOutput(`${shown}...\n`, child.stdout);
  await until(() => hasEnded || isReady(), keepsRunning ? PATIENCE / 3 : PATIENCE).catch(() => undefined);
  // A page must not hide a failure behind `...`.
  const isShown = child.child.exitCode === 0 || /✗|[Ee]rror|fail/.test(shown);
  const matches = keepsRunning ? isReady() : hasEnded && isShown && matchesOutput(shown, child.stdout);
  return { actual: child.stdout, matches };
}

function killGroup({ pid, child }: CliProcess): void {
  if (child.exitCode === null && child.signalCode === null) process.kill(-pid, 'SIGKILL');
}

/** Writes the commands `cadre`, `tsx` and `jest`, and returns their folder. */
function writeCommands(project: string): string {
  const installed = join(ROOT, 'node_modules', '.bin');
  const programs = { cadre: CLI, tsx: join(installed, 'jiti'), jest: join(installed, 'jest') };
  for (const [name, program] of Object.entries(programs)) {
    const file = join(project, '.bin', name);
    writeFile(file, `#!/bin/sh\n${READ_NPMRC}\nexec "${process.execPath}" "${program}" "$@"\n`);
    chmodSync(file, 0o755);
  }
  return join(project, '.bin');
}

function writeFile(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}
