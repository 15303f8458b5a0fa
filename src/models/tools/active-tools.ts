/**
 * Applies the `activeTools` of `prepare`. The other tools are removed from the conversation, as by a deployment, so
 * neither the model nor a hook can run them. `resumed-tools.ts` ends their calls that have begun.
 */
import type { ToolSet } from 'ai';
import { oneLine } from '../../core/text/one-line';
import { invalidResult } from '../prepare';

/** Throws ConfigInvalid if `active` has a name that is not in `known`. */
export function checkActiveTools(agent: string, active: readonly string[], known: readonly string[]): void {
  const unknown = active.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const names = oneLine([...new Set(known)].join(', '), 1000) || 'it has none';
  throw invalidResult(
    agent,
    `\`activeTools\` with tools of the agent (${names})`,
    `"${oneLine(unknown, 80)}"`,
  );
}

/** Returns `settings` without the tools that are not in `active`. Undefined keeps all tools. */
export function keepActiveTools<Settings extends { readonly tools?: ToolSet | undefined }>(
  settings: Settings,
  active: readonly string[] | undefined,
): Settings {
  if (active === undefined) return settings;
  const { tools = {}, ...rest } = settings;
  const kept = Object.entries(tools).filter(([name]) => active.includes(name));
  return { ...rest, ...(kept.length > 0 && { tools: Object.fromEntries(kept) }) } as Settings;
}
