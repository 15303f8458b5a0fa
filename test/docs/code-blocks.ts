/** Finds the code blocks of the documentation, and compiles them. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ROOT } from '../support/cli';

export interface CodeBlock {
  readonly page: string;
  /** Number of the block's first line of code, starting at 1. */
  readonly line: number;
  readonly language: string;
  readonly code: string;
  /** Text of an HTML comment on the line before the block, such as `tested`. */
  readonly note: string | undefined;
}

/** Returns the text of a page, whose path is relative to the repository. */
export type ReadPage = (page: string) => string;

const readCurrent: ReadPage = (page) => readFileSync(join(ROOT, page), 'utf8');

/** Returns the fenced code blocks of a page, without the indentation of a surrounding list. */
export function codeBlocks(page: string, read: ReadPage = readCurrent): CodeBlock[] {
  const text = read(page);
  return [...text.matchAll(/^(?: *<!-- ([^\n]+) -->\n)?( *)```(\w*)\n(.*?)^\2```$/gms)].map((match) => {
    const [, note, indent = '', language = '', code = ''] = match;
    return {
      page,
      line: text.slice(0, match.index).split('\n').length + (note === undefined ? 1 : 2),
      note,
      language,
      code: code.replace(new RegExp(`^${indent}`, 'gm'), ''),
    };
  });
}

const readName = (code: string): string | undefined => /^\/\/ ([\w.-]+)\.m?[jt]s\b/.exec(code)?.[1];

/** Files of examples that code blocks can import. `cadre init` writes those of `first-team`. */
const PROJECT = [
  'first-team/agents.ts',
  'first-team/tools.ts',
  'first-team/cadre.config.ts',
  'trip/travel-api.ts',
];

/** Compiles the code blocks of `pages` against the built package. Returns the errors, each of which begins with `PAGE:LINE:`. */
export function compileCodeBlocks(pages: readonly string[], read: ReadPage = readCurrent): string[] {
  // This folder is in the repository, so that `cadre` and its dependencies are found.
  mkdirSync(join(ROOT, '.cache'), { recursive: true });
  const project = mkdtempSync(join(ROOT, '.cache', 'docs-'));
  try {
    writeCodeBlocks(project, pages, read);
    const compiler = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
    const { stdout, stderr, status } = spawnSync(
      process.execPath,
      [compiler, '--project', '.', '--pretty', 'false'],
      {
        cwd: project,
        encoding: 'utf8',
      },
    );
    if (status !== 0 && stdout === '') throw new Error(`The compiler failed: ${stderr}`);
    const errors = stdout.replace(
      /^(.+\.md)\/(\d+)\/[\w.-]+\((\d+),\d+\)/gm,
      (_, page: string, first: string, line: string) => `${page}:${Number(first) + Number(line) - 1}`,
    );
    // The details of an error are indented.
    return errors.split(/\n(?! )/).filter((error) => error !== '');
  } finally {
    rmSync(project, { recursive: true, force: true });
  }
}

/**
 * Writes the TypeScript and JavaScript blocks of `pages` to `project`, with a `tsconfig.json`. Each block gets a folder
 * `PAGE/LINE`, with the files of {@link PROJECT} if it imports any. A first line such as `// agents.ts` names the block's file, and other blocks of
 * the page can import it. They get its latest version, or its first one if they come before it.
 */
function writeCodeBlocks(project: string, pages: readonly string[], read: ReadPage): void {
  const files = pages.flatMap((page) => {
    const blocks = codeBlocks(page, read).filter(
      ({ language, note }) => ['ts', 'js'].includes(language) && !note?.startsWith('needs: '),
    );
    const named = new Map<string, string>();
    for (const { code } of blocks.toReversed()) {
      const name = readName(code);
      if (name !== undefined) named.set(`${name}.ts`, code);
    }
    return blocks.map(({ line, code }) => {
      const folder = join(page, String(line));
      const name = readName(code);
      const file = `${name ?? 'block'}.ts`;
      if (name !== undefined) named.set(file, code);
      mkdirSync(join(project, folder), { recursive: true });
      for (const one of code.includes("from './") ? PROJECT : []) {
        copyFileSync(join(ROOT, 'examples', one), join(project, folder, basename(one)));
      }
      for (const [other, text] of [...named, [file, `${code}export {};\n`] as const]) {
        writeFileSync(join(project, folder, other), text);
      }
      return join(folder, file);
    });
  });
  const compilerOptions = {
    target: 'es2022',
    module: 'preserve',
    strict: true,
    skipLibCheck: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    types: ['node', 'jest'],
  };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
}
