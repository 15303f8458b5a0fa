import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ROOT } from '../support/cli';

/** Matches the files that appear when an example is installed or built. */
export const INSTALLED = /(^|\/)(node_modules|\.next)\//;

const markdownIn = (folder: string): string[] =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md') && !INSTALLED.test(name))
    .map((name) => join(folder, name));

/** Markdown pages for readers, relative to the repository. */
export const PAGES: readonly string[] = [
  ...readdirSync(ROOT).filter((name) => name.endsWith('.md')),
  ...markdownIn('docs'),
  ...[...markdownIn('src'), ...markdownIn('test')].filter((page) => basename(page) === 'README.md'),
  ...markdownIn('examples').filter((page) => !page.startsWith(join('examples', 'handbook'))),
].sort();
