/** Removes secrets from requests and replies before they are compared or recorded. */
import { SECRET_NAME, Secrets } from '../../core/text/secrets';

const REMOVED = '[removed]';
/** Formats of the providers' keys, organisations and projects. */
const SHAPES = /\b(?:sk-[A-Za-z0-9_-]{16,}|org-[A-Za-z0-9]{16,}|proj_[A-Za-z0-9]{16,})/g;
const ACCOUNT_NAME = /^(?:OPENAI|ANTHROPIC)_(?:ORG|PROJECT|WORKSPACE)/i;
/** Reply headers that identify an account or a session. */
const ACCOUNT_HEADERS = [
  'openai-organization',
  'openai-project',
  'anthropic-organization-id',
  'set-cookie',
] as const;

/** Returns the values of all environment variables whose names suggest a secret or an account. */
export function secretsIn(environment: Readonly<Record<string, string | undefined>>): string[] {
  return Object.entries(environment).flatMap(([name, value = '']) =>
    SECRET_NAME.test(name) || ACCOUNT_NAME.test(name) ? [value] : [],
  );
}

/** Returns the values of reply headers that identify the account. */
export function secretsOf(headers: Headers): string[] {
  return ACCOUNT_HEADERS.map((name) => headers.get(name) ?? '');
}

/** Removes `secrets` from `text`, and everything that looks like a secret. `text` may be JSON. */
export function withoutSecrets(text: string, secrets: readonly string[]): string {
  const known = new Secrets();
  for (const secret of secrets) known.add(secret, REMOVED);
  return known
    .hide(text)
    .replaceAll(SHAPES, REMOVED)
    .replaceAll(/\/\/[^\s/?#"\\]*:[^\s/?#"\\]*@/g, `//${REMOVED}@`);
}
