import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { CadreError } from '../core/errors/failures';
import { readJsonFile } from '../util/files/text-file';

type Manifest = Partial<
  Record<'dependencies' | 'devDependencies' | 'scripts', Readonly<Record<string, string>>>
>;

/** Packages that people install for Cadre itself, before `cadre init`. */
const COMPANION = /^(cadre|zod|ai|typescript|tsx|protobufjs|just-bash|@(temporalio|types|ai-sdk)\/.*)$/;
const APP_SOURCE = /^(src|app|pages|lib|(index|main|server|app)\.[cm]?[jt]sx?)$/;

/** Returns the package.json of the app in `folder`, or undefined if the folder has no app yet. Throws ConfigInvalid. */
export function findApp(folder: string): Manifest | undefined {
  const file = join(folder, 'package.json');
  if (!existsSync(file)) return undefined;
  let manifest: Manifest;
  try {
    manifest = { ...(readJsonFile(file) as Manifest) };
  } catch (cause) {
    throw new CadreError('ConfigInvalid', `Cannot read ${file}: ${(cause as Error).message}`, { cause });
  }
  const { dependencies, devDependencies, scripts = {} } = manifest;
  const isApp =
    Object.keys({ ...dependencies, ...devDependencies }).some((name) => !COMPANION.test(name)) ||
    ['dev', 'start', 'build'].some((name) => name in scripts) ||
    readdirSync(folder).some((name) => APP_SOURCE.test(name));
  return isApp ? manifest : undefined;
}

export function usesJest({ dependencies, devDependencies }: Manifest): boolean {
  return 'jest' in { ...dependencies, ...devDependencies };
}

/** The first configuration of an existing app. It keeps the default name of the team, which clients also use. */
export const APP_CONFIG = `import { defineTeam, modelAgent } from 'cadre';

// Uses the model in CADRE_MODEL, such as openai/gpt-6-luna.
const assistant = modelAgent({
  name: 'assistant',
  description: 'Answers questions',
  instructions: 'Answer briefly.',
  stream: true,
});

export default defineTeam({ agents: [assistant] });
`;
