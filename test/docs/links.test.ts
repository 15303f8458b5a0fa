import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { ROOT } from '../support/cli';
import { PAGES } from './pages';

const { files } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  files: readonly string[];
};
/** npm always packs the last three. */
const PACKED = [...files, 'README.md', 'LICENSE', 'package.json'].map((pattern) =>
  pattern.replace(/\*.*$/, ''),
);

/** True for a file that npm packs, or a folder that contains one. */
const isPacked = (path: string): boolean =>
  PACKED.some(
    (one) => path === one || path.startsWith(`${one.replace(/\/$/, '')}/`) || one.startsWith(`${path}/`),
  );

/** Returns the text of a page without its code. */
const prose = (page: string): string =>
  readFileSync(join(ROOT, page), 'utf8').replace(/^( *)```.*?^\1```$/gms, '');

/** Returns the anchors that GitHub makes for the headings of a page. */
function anchors(page: string): Set<string> {
  const found = new Set<string>();
  for (const [, heading = ''] of prose(page).matchAll(/^#+ (.+)$/gm)) {
    const anchor = heading
      .toLowerCase()
      .replace(/\]\([^)]*\)/g, '')
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replace(/ /g, '-');
    let unique = anchor;
    for (let number = 1; found.has(unique); number += 1) unique = `${anchor}-${number}`;
    found.add(unique);
  }
  return found;
}

/** Returns the problem with a link of `page`, or undefined. */
function problem(page: string, link: string): string | undefined {
  const [path = '', anchor] = link.split('#');
  const target = path === '' ? page : relative(ROOT, join(ROOT, dirname(page), path));
  if (!existsSync(join(ROOT, target))) return `${link}: no such file`;
  if (isPacked(page) && !isPacked(target)) return `${link}: not in the package`;
  if (anchor === undefined || !target.endsWith('.md') || anchors(target).has(anchor)) return undefined;
  return `${link}: no such heading`;
}

test.each(PAGES)('the links of %s lead to files and headings', (page) => {
  const links = [...prose(page).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
  const problems = links.filter((link) => !/^[a-z]+:/.test(link)).map((link) => problem(page, link));
  expect(problems.filter((one) => one !== undefined)).toEqual([]);
});

/** Pages for maintainers, which may name any file of the repository. */
const FOR_MAINTAINERS = ['CONTRIBUTING.md', 'docs/design.md', 'test/released/README.md'];

/** Returns the Markdown pages of the repository that `page` names and the package lacks, also outside links. */
function listUnpackedPages(page: string): string[] {
  const text = readFileSync(join(ROOT, page), 'utf8').replace(/<!--.*?-->/gs, '');
  const names = text.match(/[\w.-]+(?:\/[\w.-]+)+\.md\b/g) ?? [];
  // A name is relative to its page, to the repository or to `src`. Other names are files of the reader.
  const targets = names.map((name) =>
    name.startsWith('src/')
      ? name
      : [dirname(page), '.', 'src']
          .map((folder) => join(folder, name))
          .find((path) => existsSync(join(ROOT, path))),
  );
  return targets.filter((path) => path !== undefined).filter((path) => !isPacked(path));
}

test.each(PAGES.filter((page) => isPacked(page) && !FOR_MAINTAINERS.includes(page)))(
  '%s names only pages that the package has',
  (page) => {
    expect(listUnpackedPages(page)).toEqual([]);
  },
);
