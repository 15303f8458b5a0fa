import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/cli';
import { type InstalledProject, packRepository } from '../support/installed-project';

const { peerDependencies, dependencies } = JSON.parse(
  readFileSync(join(ROOT, 'package.json'), 'utf8'),
) as Record<'peerDependencies' | 'dependencies', Record<string, string>>;
const SDK_PACKAGES = Object.keys(peerDependencies).filter((name) => name.startsWith('@temporalio/'));

/** A slow registry or outdated metadata in npm's cache must not fail the test. */
const NETWORK_FLAGS = ['--prefer-offline=false', '--fetch-retries=4', '--fetch-timeout=120000'];

const CONFIG = `import { defineConfig } from 'cadre';
import initial from './initial.config';
import { agents, tasks } from './more-agents';

export default defineConfig({
  ...initial,
  agents: [...initial.agents, ...agents],
  tasks: [...initial.tasks, ...tasks],
});
`;

/** The function of docs/guides/serverless.md. */
const LAMBDA = `import { lambdaWorker } from 'cadre/lambda';
import config from './cadre.config';

export const handler = lambdaWorker(config);
`;

/**
 * Installs the packed Cadre with a version or tag of the Temporal SDK, runs `cadre init --model`, and adds
 * `more-agents.ts` and `lambda.ts`.
 */
export async function installTeam(project: InstalledProject, sdk: string): Promise<void> {
  const { tarball } = await packRepository(project);
  const packages = [tarball, `zod@${dependencies['zod']}`, ...SDK_PACKAGES.map((name) => `${name}@${sdk}`)];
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
  folder.write('more-agents.ts', readFileSync(join(__dirname, 'more-agents.ts'), 'utf8'));
  folder.write('cadre.config.ts', CONFIG);
  folder.write('lambda.ts', LAMBDA);
}
