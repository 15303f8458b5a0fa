/** Installs Ollama, llama.cpp and small models into Cadre's cache folder. Later runs reuse them. */
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cacheFolder } from '../../src/storage/folders';
import { run } from '../support/stack/install';

const PACKAGES = {
  ollama: 'ollama=0.24.0=cpu*',
  'llama.cpp': 'llama.cpp=9222=cpu*',
  hub: 'huggingface_hub=1.32.0',
} as const;
const MODELS = {
  model: 'HuggingFaceTB/SmolLM2-135M-Instruct',
  'trip-model': 'HuggingFaceTB/SmolLM2-1.7B-Instruct',
} as const;
const MODEL_FILES = [
  'config.json',
  'generation_config.json',
  'model.safetensors',
  'special_tokens_map.json',
  'tokenizer.json',
  'tokenizer_config.json',
];

/**
 * Returns the cache folder `name`. Calls `fill` unless the folder is complete and was made from the same `recipe`.
 * A conda environment cannot be moved, so a file next to the folder marks it as complete.
 */
export async function installOnce(
  name: string,
  recipe: string,
  fill: (folder: string) => Promise<unknown>,
): Promise<string> {
  const parent = join(cacheFolder(), 'real');
  mkdirSync(parent, { recursive: true });
  // Ollama refuses to import files from behind a symbolic link.
  const folder = join(realpathSync(parent), name);
  const marker = `${folder}.recipe`;
  if (existsSync(folder) && existsSync(marker) && readFileSync(marker, 'utf8') === recipe) return folder;
  process.stderr.write(`Installing ${folder}\n`);
  for (const path of [marker, folder]) rmSync(path, { recursive: true, force: true });
  await fill(folder);
  writeFileSync(marker, recipe);
  return folder;
}

/** Returns the path of a program from conda-forge. */
export async function installProgram(name: keyof typeof PACKAGES, program: string): Promise<string> {
  const source = ['--override-channels', '-c', 'conda-forge', PACKAGES[name]];
  const folder = await installOnce(name, PACKAGES[name], async (prefix) => {
    await run('micromamba', ['--version']).catch((cause: unknown) => {
      throw new Error(`Cannot install ${PACKAGES[name]}: micromamba is not on PATH.`, { cause });
    });
    await run('micromamba', ['create', '-y', '-q', '-p', prefix, ...source]);
  });
  return join(folder, 'bin', program);
}

/** Returns the folder with the model's weights and tokenizer. */
export function downloadModel(name: keyof typeof MODELS): Promise<string> {
  const args = ['download', MODELS[name], ...MODEL_FILES];
  return installOnce(name, MODELS[name], async (folder) =>
    run(await installProgram('hub', 'hf'), [...args, '--local-dir', folder]),
  );
}
