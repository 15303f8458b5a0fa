import type { AnyAgent } from '../../activities/define-agent';
import { isFromOtherRelease } from '../../activities/definition/model-agent-mark';
import { CadreError } from '../../core/errors/failures';

/**
 * Throws ConfigInvalid for a model agent from another release of Cadre. Such an agent runs that release's loop on this
 * worker's private state, so a guard of its writes could be skipped. Code agents use only the public context.
 */
export function refuseOtherReleases(agents: readonly AnyAgent[]): void {
  const agent = agents.find(isFromOtherRelease);
  if (agent === undefined) return;
  throw new CadreError(
    'ConfigInvalid',
    `Expected the agent "${agent.name}" to come from the same release of Cadre as its worker, got another release. Start the worker with the project's own copy (npx --no-install cadre worker), and keep one version; npm ls cadre lists them`,
  );
}
