/** Builds the routes of Vercel Workflow as `workflow build` does, unless they are up to date. Run it in this folder. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';

/** Git, the formatter and the linter ignore this folder. A new installation empties it. */
const BUILT = './node_modules/.built';
const STAMP = `${BUILT}/sources`;
const SOURCES = [
  'vercel-build.js',
  'workflows/turn.js',
  'workflows/local-model.js',
  'messages.js',
  '../../chat/work.js',
];

async function build() {
  const { StandaloneBuilder } = await import('@workflow/builders');
  const builder = new StandaloneBuilder({
    workingDir: process.cwd(),
    buildTarget: 'standalone',
    externalPackages: ['pg'],
    stepsBundlePath: `${BUILT}/step.mjs`,
    workflowsBundlePath: `${BUILT}/flow.mjs`,
    webhookBundlePath: `${BUILT}/webhook.mjs`,
  });
  // The constructor sets this option to the whole project.
  builder.config.dirs = ['workflows'];
  await builder.build();
  renameSync('.well-known/workflow/v1/manifest.json', `${BUILT}/manifest.json`);
  rmSync('.well-known', { recursive: true });
}

const hash = createHash('sha256')
  .update(SOURCES.map((file) => readFileSync(file, 'utf8')).join())
  .digest('hex');
if (!existsSync(STAMP) || readFileSync(STAMP, 'utf8') !== hash) {
  await build();
  writeFileSync(STAMP, hash);
}
// The builder leaves a process open.
process.exit();
