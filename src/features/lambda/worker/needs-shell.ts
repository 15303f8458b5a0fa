import type { AnyAgent } from '../../../activities/define-agent';
import { usesDefaultSandbox } from '../../../activities/definition/model-agent-mark';
import { checkJustBash } from '../../../models/workspace/sandboxes/just-bash';

/**
 * Returns true if the function of a team needs the default sandbox. `agents` includes the delegates. Throws
 * ConfigInvalid if the sandbox is needed and just-bash is not installed.
 */
export function needsShell(agents: readonly AnyAgent[]): boolean {
  const user = agents.find(usesDefaultSandbox);
  if (user !== undefined) checkJustBash(user.name);
  return user !== undefined;
}
