// Replaces files in a shared folder, the desk, and restores them later. The saga's lock ensures that only one
// saga at a time changes the folder.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type AnyAgent, type OnceOptions } from 'cadre';
import { researchTeam } from 'cadre/research';
import { z } from 'zod';

/** Input fields of all agents: the name of the article and the question that it answers. */
export const edition = z.object({
  article: z.string().regex(/^[a-z0-9-]{1,80}$/),
  question: z.string().min(1),
});

/**
 * For effects that can safely be repeated: if it is unknown whether the effect happened, it is done again.
 */
export const again: OnceOptions<void> = { reconcile: () => Promise.resolve({ done: false }) };

/**
 * Replaces the file or folder `path` with the one that `write` creates. Before the first change, saves the
 * original under `action` for {@link putBack}. A retry keeps this copy.
 */
export async function replace(path: string, action: string, write: () => Promise<void>): Promise<void> {
  const kept = keptAt(path, action);
  if (!existsSync(kept)) {
    const draft = `${kept}.draft`;
    await rm(draft, { recursive: true, force: true });
    await mkdir(draft, { recursive: true });
    if (existsSync(path)) await cp(path, join(draft, 'was'), { recursive: true, preserveTimestamps: true });
    await rename(draft, kept);
  }
  await rm(path, { recursive: true, force: true });
  await mkdir(dirname(path), { recursive: true });
  await write();
}

/** Restores the original that `action` replaced at `path`. Does nothing if there is none. */
export async function putBack(path: string, action: string): Promise<void> {
  const kept = keptAt(path, action);
  if (!existsSync(kept)) return;
  const was = join(kept, 'was');
  await rm(path, { recursive: true, force: true });
  if (existsSync(was)) await cp(was, path, { recursive: true, preserveTimestamps: true });
  await rm(kept, { recursive: true });
}

function keptAt(path: string, action: string): string {
  const id = createHash('sha256').update(action).digest('hex').slice(0, 16);
  return join(dirname(path), '.before', `${basename(path)}-${id}`);
}

/** Returns the research team's agent with this name. It uses the model in CADRE_MODEL, if there is one. */
export function embedded(name: string): AnyAgent {
  const found = researchTeam().find((agent) => agent.name === name);
  if (found === undefined) throw new Error(`There is no embedded agent ${name}.`);
  return found;
}
