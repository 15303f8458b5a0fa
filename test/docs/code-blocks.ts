/** Writes the code blocks of the documentation to files that the compiler can check. */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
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

/** Returns the fenced code blocks of a page, without the indentation of a surrounding list. */
export function codeBlocks(page: string): CodeBlock[] {
  const text = readFileSync(join(ROOT, page), 'utf8');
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
/** This folder is in the repository, so that `cadre` and its dependencies are found. */
export const CODE_FOLDER = join(ROOT, '.cache', 'docs');

/**
 * Writes the TypeScript and JavaScript blocks of `pages` to {@link CODE_FOLDER}, with a `tsconfig.json`. Each block gets a folder
 * `PAGE/LINE`, with the files of {@link PROJECT} if it imports any. A first line such as `// agents.ts` names the block's file, and other blocks of
 * the page can import it. They get its latest version, or its first one if they come before it.
 */
export function writeCodeBlocks(pages: readonly string[]): void {
  rmSync(CODE_FOLDER, { recursive: true, force: true });
  const files = pages.flatMap((page) => {
    const blocks = codeBlocks(page).filter(({ language }) => ['ts', 'js'].includes(language));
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
      mkdirSync(join(CODE_FOLDER, folder), { recursive: true });
      for (const one of code.includes("from './") ? PROJECT : []) {
        copyFileSync(join(ROOT, 'examples', one), join(CODE_FOLDER, folder, basename(one)));
      }
      for (const [other, text] of [...named, [file, `${code}export {};\n`] as const]) {
        writeFileSync(join(CODE_FOLDER, folder, other), text);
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
  writeFileSync(join(CODE_FOLDER, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
}
