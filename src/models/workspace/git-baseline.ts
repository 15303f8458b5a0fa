import type { IgnoreList } from '../../storage/folder/ignore-rules';
import type { FolderVersion } from '../../storage/folder/version';

/**
 * Returns the command that commits the upload to a new repository in the sandbox. It does nothing if git is missing, or
 * if `setup` has made a repository. The attributes stop `git stash` and `git checkout` from converting files.
 */
export function formatBaselineCommand({ entries, rules }: FolderVersion): string {
  const paths = [...entries].flatMap(([path, { kind }]) => (kind === 'folder' ? [] : [`${path}\0`]));
  return `set -e
    if [ -e .git ] || ! command -v git; then exit 0; fi
    git -c init.defaultBranch=main init --quiet --template=
    mkdir .git/info .git/hooks
    printf '[user]\\nname = Agent\\nemail = agent@sandbox.invalid\\n[gc]\\nauto = 0\\n[maintenance]\\nauto = false\\n' >> .git/config
    echo '* -text -filter -ident -working-tree-encoding' > .git/info/attributes
    ${formatPrint(listExcludes(rules.list).join('\n'))} > .git/info/exclude
    ${formatPrint(paths.join(''))} | git -c core.compression=0 -c core.bigFileThreshold=1 update-index --add -z --stdin
    git commit --quiet --allow-empty --message 'Uploaded files'`;
}

function formatPrint(text: string): string {
  return `echo '${Buffer.from(text).toString('base64')}' | base64 -d`;
}

/** Returns the patterns relative to the uploaded folder, without those for other folders of its repository. */
function listExcludes({ prefix, patterns }: IgnoreList): string[] {
  return patterns.flatMap((line) => {
    const [negation, pattern] = line.startsWith('!') ? ['!', line.slice(1)] : ['', line];
    if (!pattern.trimEnd().slice(0, -1).includes('/')) return [line];
    const parts = pattern.replace(/^\//, '').split('/');
    for (const folder of prefix.split('/').slice(0, -1)) {
      if (parts[0] === '**') break;
      if (![folder, '*'].includes(parts.shift() ?? '')) return [];
    }
    return [`${negation}/${parts.join('/')}`];
  });
}
