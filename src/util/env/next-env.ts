/** The rules of Next.js for `.env` files, so that a worker gets the same values as the web server. */
import { join } from 'node:path';
import { readJsonFile } from '../files/text-file';

type Manifest = Partial<Record<'dependencies' | 'devDependencies', { readonly next?: string }>>;

export function isNextProject(folder: string): boolean {
  try {
    const { dependencies, devDependencies } = readJsonFile(join(folder, 'package.json')) as Manifest;
    return (dependencies?.next ?? devDependencies?.next) !== undefined;
  } catch {
    // A project needs no package.json.
    return false;
  }
}

/** Returns the names of the files for a value of NODE_ENV. Earlier files take precedence. */
export function listNextEnvFiles(mode: string | undefined): readonly string[] {
  if (mode === 'test') return ['.env.test.local', '.env.test', '.env'];
  if (mode !== 'development' && mode !== 'production') return ['.env.local', '.env'];
  return [`.env.${mode}.local`, '.env.local', `.env.${mode}`, '.env'];
}

/** Replaces `$NAME`, `${NAME}`, `${NAME:-default}` and `\$`. The environment takes precedence over `variables`. */
export function expandVariables(value: string, variables: NodeJS.Dict<string>): string {
  return value.replace(
    /\\\$|\$(\w+)|\$\{(\w+)(?::-([^}]*))?\}/g,
    (_match, bare?: string, braced?: string, fallback?: string) => {
      const name = bare ?? braced;
      if (name === undefined) return '$';
      // Leaving out the variable ends a cycle.
      const { [name]: own = '', ...others } = variables;
      return process.env[name] || expandVariables(fallback || own, others);
    },
  );
}
