/** The rules of all `.gitignore` files that apply to a folder, as one list. They are fixed at the upload. */
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, readFileSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, posix, relative, resolve } from 'node:path';
import ignore from 'ignore';
import { isInGit, parentOf } from './entries';
import { decodeText } from '../../util/files/decode-text';
import { CadreError } from '../../core/errors/failures';

/** Stored data, so only add fields. */
export interface IgnoreList {
  /** Path of the folder in its repository, with a final `/`. Empty at the top. */
  readonly prefix: string;
  /** Patterns from the top of the repository. A later one takes precedence. */
  readonly patterns: readonly string[];
  /** The secret files and folders that the upload has left out. Absent if there are none. */
  readonly withheld?: readonly string[];
}

export class IgnoreRules {
  private readonly matcher = ignore({ ignorecase: false, allowRelativePaths: true });
  private readonly patterns: string[] = [];
  private readonly prefix: string;
  private readonly secrets: Set<string>;

  constructor({ prefix, patterns, withheld }: IgnoreList = { prefix: '', patterns: [] }) {
    this.prefix = prefix;
    this.secrets = new Set(withheld);
    this.addPatterns(patterns);
  }

  /** Returns the rules of the repository above `root`. A folder that they ignore as a whole gets none of them. */
  static above(root: string): IgnoreRules {
    const folders = [root];
    for (let top = root; lstatSync(join(top, '.git'), { throwIfNoEntry: false }) === undefined;) {
      if (dirname(top) === top) return new IgnoreRules();
      folders.unshift((top = dirname(top)));
    }
    const [top = root] = folders;
    const prefixOf = (folder: string): string => (folder === top ? '' : `${relative(top, folder)}/`);
    const rules = new IgnoreRules({ prefix: prefixOf(root), patterns: [] });
    for (const file of findExcludeFiles(top)) rules.addFile(realpathSync(file), '');
    for (const folder of folders.slice(0, -1)) rules.addFile(join(folder, '.gitignore'), prefixOf(folder));
    return root !== top && rules.matcher.ignores(rules.prefix)
      ? new IgnoreRules({ prefix: rules.prefix, patterns: [] })
      : rules;
  }

  get list(): IgnoreList {
    const { prefix, patterns, withheld } = this;
    return { prefix, patterns, ...(withheld.length > 0 && { withheld }) };
  }

  get withheld(): string[] {
    return [...this.secrets].sort();
  }

  /** Ignores `path` in all versions, so that no result replaces the local file. */
  withhold(path: string): void {
    this.secrets.add(path);
  }

  withholds(path: string): boolean {
    return this.secrets.size > 0 && path !== '' && (this.secrets.has(path) || this.withholds(parentOf(path)));
  }

  /** Returns true if a line such as `!.env` names the file. A wildcard is not enough. */
  keepsByName(path: string): boolean {
    const { unignored } = this.matcher.test(`${this.prefix}${path}`);
    const name = posix.basename(path);
    const names = (line: string): boolean =>
      line.startsWith('!') && posix.basename(line.slice(1).trimEnd()) === name;
    return unignored && this.patterns.some(names);
  }

  /** Adds the `.gitignore` of `folder`, which is a path in `root`. */
  addFolder(root: string, folder: string): void {
    this.addFile(join(root, folder, '.gitignore'), this.prefix + (folder && `${folder}/`));
  }

  ignores(path: string, isFolder: boolean): boolean {
    return (
      isInGit(path) ||
      this.withholds(path) ||
      this.matcher.ignores(`${this.prefix}${path}${isFolder ? '/' : ''}`)
    );
  }

  private addFile(file: string, folder: string): void {
    // Like git, this does not follow a link.
    if (!lstatSync(file, { throwIfNoEntry: false })?.isFile()) return;
    const decoded = decodeText(readFileSync(file));
    // Skipping the file would upload the files that it lists.
    if (decoded.kind !== 'text')
      throw new CadreError('InputInvalid', `${file} ${decoded.problem}: save it as UTF-8`);
    const lines = decoded.text.split('\n');
    const patterns = lines.filter((line) => line.trim() !== '' && !line.startsWith('#'));
    this.addPatterns(patterns.map((pattern) => moveToTop(pattern, folder)));
  }

  private addPatterns(patterns: readonly string[]): void {
    for (const pattern of patterns) this.patterns.push(pattern);
    if (patterns.length > 0) this.matcher.add(patterns);
  }
}

/** Returns the user's own list and that of the repository, if they exist. Without git, it looks in the usual places. */
function findExcludeFiles(top: string): string[] {
  const ask = (...args: string[]): string | undefined => {
    const { status, stdout } = spawnSync('git', args, { cwd: top, encoding: 'utf8', timeout: 10_000 });
    return (status === 0 && stdout.trim()) || undefined;
  };
  const settings = process.env['XDG_CONFIG_HOME'] || join(homedir(), '.config');
  const files = [
    ask('config', '--path', 'core.excludesFile') ?? join(settings, 'git', 'ignore'),
    ask('rev-parse', '--git-path', 'info/exclude') ?? join('.git', 'info', 'exclude'),
  ];
  return files.map((file) => resolve(top, file)).filter(existsSync);
}

/** Returns the pattern that means at the top what `line` means in `folder`. */
function moveToTop(line: string, folder: string): string {
  if (folder === '') return line;
  const [, negation = '', pattern = ''] = /^(!?)([^]*)$/.exec(line) ?? [];
  const isAnchored = pattern.trimEnd().slice(0, -1).includes('/');
  const rest = isAnchored ? pattern.replace(/^\//, '') : `**/${pattern}`;
  return `${negation}/${folder.replace(/[\\*?[]/g, '\\$&')}${rest}`;
}
