import { existsSync, readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { basename, join, relative, resolve } from 'node:path';
import type { Command } from 'commander';
import type { Execute } from '../execute';
import { EXIT } from '../exit';
import { cadreManifest, packCadre, tarballName } from '../pack-cadre';
import type { Output } from '../output';
import { RC_FILE, rcText } from '../../storage/env-file';
import { isNextProject } from '../../storage/next-env';
import { PACKAGE } from '../../util/package-folders';

interface InitFlags {
  readonly json?: boolean;
  readonly model?: boolean;
}

const EXAMPLE = join(PACKAGE, 'examples', 'first-team');

/** Files of the new project, with the example file from which each one is copied. */
const FILES: Readonly<Record<string, string>> = {
  'README.md': 'README.md',
  'agents.ts': 'agents.ts',
  'tools.ts': 'tools.ts',
  'cadre.config.ts': 'cadre.config.ts',
  'article.test.mjs': 'article.test.mjs',
  'tsconfig.json': 'tsconfig.json',
};
const FILES_WITH_MODEL: Readonly<Record<string, string>> = {
  ...FILES,
  'agents.ts': 'agents-with-model.ts',
  'article.test.mjs': 'article-with-model.mjs',
};
const CONTAINER_FILES = { Dockerfile: 'Dockerfile', '.dockerignore': '.dockerignore' } as const;

export function initCommand(program: Command, execute: Execute): void {
  program
    .command('init')
    .description('create a small project with two agents, a tool, a task and a test (keeps existing files)')
    .argument('[folder]', 'folder of the project', '.')
    .option('--model', 'let the agents use a model (default: agents that need none)')
    .option('--json', 'write JSON to standard output, and everything else to standard error')
    .action((folder: string, flags: InitFlags) =>
      execute(flags, (output) => init(resolve(folder), flags, output)),
    );
}

async function init(folder: string, { model = false }: InitFlags, output: Output): Promise<number> {
  await mkdir(folder, { recursive: true });
  const installed = finds('cadre', folder);
  // An image is built from the folder that has the package.json.
  const isRoot = !installed || existsSync(join(folder, 'package.json'));
  const files = { ...(model ? FILES_WITH_MODEL : FILES), ...(isRoot ? CONTAINER_FILES : {}) };
  const texts = Object.entries(files).map(
    ([name, source]) => [name, readFileSync(join(EXAMPLE, source), 'utf8')] as const,
  );
  if (!isNextProject(folder)) texts.push([RC_FILE, `${rcText()}\n`]);
  texts.push(['.gitignore', 'node_modules/\nreports/\n.env\n']);
  if (!installed) texts.push(['package.json', packageText(folder)]);
  const written: string[] = [];
  const kept: string[] = [];
  if (!installed) ((await packCadre(folder)) ? written : kept).push(tarballName());
  for (const [name, text] of texts) {
    ((await writeNew(join(folder, name), text)) ? written : kept).push(name);
  }
  const at = relative(process.cwd(), folder);
  if (written.length > 0)
    output.line(`${output.paint('green', '✓')} wrote ${written.join(', ')} to ${folder}`);
  if (kept.length > 0) output.line(`${output.paint('yellow', '!')} left as they are: ${kept.join(', ')}`);
  output.line();
  output.line('Next:');
  const install = kept.includes('package.json') ? `npm install ./${tarballName()} zod` : 'npm install';
  const steps = [
    ...(at === '' ? [] : [`cd ${at}`]),
    ...(installed ? [] : [install]),
    ...(installed && !finds('@types/node/package.json', folder)
      ? ['npm install --save-dev typescript @types/node   # to check the types with npx tsc']
      : []),
    ...(model
      ? [
          'echo CADRE_MODEL=provider/model >> .env   # such as openai/gpt-6-luna; add its key too, see docs/guides/models.md',
        ]
      : []),
    'npx --no-install cadre run article --topic lighthouses',
    'node --test',
  ];
  for (const step of steps) output.line(`  ${step}`);
  output.value({ folder, written, kept });
  return EXIT.done;
}

/** Writes a file. Returns false if it already exists. */
async function writeNew(file: string, text: string): Promise<boolean> {
  try {
    await writeFile(file, text, { flag: 'wx' });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/** Returns true if modules in `folder` can import `name`, which may be installed in a parent folder. */
function finds(name: string, folder: string): boolean {
  try {
    createRequire(join(folder, 'cadre.config.ts')).resolve(name);
    return true;
  } catch {
    return false;
  }
}

/** Returns the package.json for a project that has none. */
function packageText(folder: string): string {
  const { dependencies, devDependencies } = cadreManifest();
  const name =
    basename(folder)
      .toLowerCase()
      .replace(/[^a-z0-9-]+/g, '-')
      .replace(/^-+|-+$/g, '') || 'team';
  const manifest = {
    name,
    private: true,
    scripts: { test: 'node --test' },
    // The name `cadre` in the npm registry does not belong to this project.
    dependencies: { cadre: `file:${tarballName()}`, zod: dependencies['zod'] },
    devDependencies: {
      '@types/node': devDependencies['@types/node'],
      typescript: devDependencies['typescript'],
    },
  };
  return `${JSON.stringify(manifest, null, 2)}\n`;
}
