import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/cli';
import { type InstalledProject, packRepository } from '../support/installed-project';

const { dependencies, devDependencies } = JSON.parse(
  readFileSync(join(ROOT, 'package.json'), 'utf8'),
) as Record<'dependencies' | 'devDependencies', Record<string, string>>;

/** A slow registry or outdated metadata in npm's cache must not fail the test. */
const NETWORK_FLAGS = ['--prefer-offline=false', '--fetch-retries=4', '--fetch-timeout=120000'];

/** Returns a configuration that adds the agents and tasks of `modules` to those of `cadre init`. */
function formatConfig(modules: readonly string[]): string {
  return `import { defineTeam } from 'cadre';
import initial from './initial.config';
${modules.map((name, index) => `import * as part${index} from './${name}';`).join('\n')}

const parts = [initial, ${modules.map((_name, index) => `part${index}`).join(', ')}];

export default defineTeam({
  ...initial,
  agents: parts.flatMap(({ agents }) => agents),
  tasks: parts.flatMap(({ tasks }) => tasks),
});
`;
}

/** The function of docs/guides/serverless.md. */
const LAMBDA = `import { lambdaWorker } from 'cadre/lambda';
import config from './cadre.config';

export const handler = lambdaWorker(config);
`;

/**
 * Installs the packed Cadre with a version or tag of the Temporal SDK, runs `cadre init --model`, and adds
 * `more-agents.ts` and `lambda.ts`. With `hasWorkspaces`, it also adds just-bash and `workspace-agents.ts`.
 */
export async function installTeam(
  project: InstalledProject,
  sdk: string,
  hasWorkspaces: boolean,
): Promise<void> {
  const { tarball } = await packRepository(project);
  const packages = [tarball, `zod@${dependencies['zod']}`, `@temporalio/worker@${sdk}`];
  if (hasWorkspaces) packages.push(`just-bash@${devDependencies['just-bash']}`);
  await project.install(
    'npm',
    'install',
    '--ignore-scripts',
    '--no-audit',
    '--no-fund',
    ...NETWORK_FLAGS,
    ...packages,
  );
  await project.cadre('init', '--model');
  const { folder } = project;
  renameSync(join(folder.path, 'cadre.config.ts'), join(folder.path, 'initial.config.ts'));
  const modules = hasWorkspaces ? ['more-agents', 'workspace-agents'] : ['more-agents'];
  for (const name of modules) folder.write(`${name}.ts`, readFileSync(join(__dirname, `${name}.ts`), 'utf8'));
  folder.write('cadre.config.ts', formatConfig(modules));
  folder.write('lambda.ts', LAMBDA);
}
