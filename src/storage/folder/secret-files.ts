/** The files that Cadre withholds from models and uploads. `docs/reference/tools.md` has the same list. */
import { posix } from 'node:path';
import { type FailureType, fieldError } from '../../core/errors/failures';
import { isInGit } from './entries';

const ENV_FILE = /^\.env(?:rc)?(?:[._-]|$)|\.env$/;
const EXAMPLE = /(?:^|[._-])(?:example|sample|template|dist)(?:[._-]|$)/;
const PRIVATE_KEY = /^id_(?:rsa|dsa|ecdsa|ed25519)(?:[_-][^.]*)?$|\.(?:pem|key|p8|p12|pfx|ppk|jks|keystore)$/;
const TERRAFORM_STATE = /\.tfstate$/;
/** The endings that editors, file managers and people give to a copy. */
const BACKUP_ENDING = /(?:~|\.(?:bak|backup|old|orig|save)| copy(?: \d+)?)+$/;
const CREDENTIAL_FILES = [
  '.npmrc',
  '.yarnrc.yml',
  '.pypirc',
  '.netrc',
  '_netrc',
  '.pgpass',
  '.htpasswd',
  '.git-credentials',
  '.dev.vars',
  'credentials.json',
  'service-account.json',
  'secrets.json',
  'secrets.yaml',
  'secrets.yml',
];
const CREDENTIAL_FOLDERS = ['.ssh', '.gnupg', '.aws', '.azure', '.kube'];

/** Returns true if `path` usually has secrets. It is relative, with `/` between its parts. Only names decide. */
export function isSecret(path: string, isFolder = false): boolean {
  // Some file systems ignore the case, and dots and spaces at the end of a name.
  const names = path.split('/').map((name) =>
    name
      .toLowerCase()
      .replace(/[. ]+$/, '')
      .replace(BACKUP_ENDING, ''),
  );
  if (isInGit(path) || names.some((name) => CREDENTIAL_FOLDERS.includes(name))) return true;
  if (isFolder) return false;
  const name = names.at(-1) ?? '';
  if (ENV_FILE.test(name) && !EXAMPLE.test(name)) return true;
  return PRIVATE_KEY.test(name) || TERRAFORM_STATE.test(name) || CREDENTIAL_FILES.includes(name);
}

/** Like {@link isSecret}, unless `include` has the path. The folders above an included file stay open. */
export function isWithheld(path: string, isFolder: boolean, include: readonly string[]): boolean {
  return isSecret(path, isFolder) && !include.some((one) => one === path || one.startsWith(`${path}/`));
}

/** Checks the option `include` of the function `owner`, and returns its normalised paths. */
export function readInclude(type: FailureType, owner: string, include: unknown = []): string[] {
  const isPath = (one: unknown): one is string => typeof one === 'string' && /^[^/*][^*]*$/.test(one);
  if (Array.isArray(include) && include.every(isPath)) return include.map((one) => posix.normalize(one));
  const expected = "a list of files in the folder, without wildcards, such as ['.env.test']";
  throw fieldError(type, `\`include\` of ${owner}`, expected, include);
}
