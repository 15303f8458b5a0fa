import { configFile } from '../../../assembly/config';
import { preloadPackages } from '../../../workers/compile/load-module';
import { threads } from './serve-project';
import type { WorkerCommand } from './worker-messages';

/** Other packages may have effects when they load, or depend on the order of the project's imports. */
const PACKAGES = ['cadre', 'zod', 'ai', '@ai-sdk/openai', '@ai-sdk/anthropic'];

/** Prepares a spare process. Runs no code of the project, because that code may still change. */
export async function preload({ flags, thread }: Extract<WorkerCommand, { type: 'preload' }>): Promise<void> {
  const prepared = thread && threads.prepare(thread);
  await Promise.all([prepared, preloadModules(flags.config)]);
}

async function preloadModules(config: string | undefined): Promise<void> {
  // Cadre loads its own copies at the first model call.
  ['ai', '@ai-sdk/openai', '@ai-sdk/anthropic', '@ai-sdk/openai-compatible'].forEach((name) => require(name));
  const file = configFile(config, process.cwd());
  if (file !== undefined) await preloadPackages(file, PACKAGES);
}
