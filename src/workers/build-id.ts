import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AnyAgent } from '../activities/define-agent';
import type { Task } from '../activities/tasks/define-task';
import { type WorkerIdentity, formatIdentity } from '../client/deployment/queue';
import { GENERATION } from '../core/team/generation';
import { builtFunction } from '../util/built-function';
import { teamHash } from './hashes/team-hash';
import { DIST, PACKAGE } from '../util/package-folders';
import { digest } from '../util/digest';
import { describeMachine } from '../util/machine';

/**
 * The workflow bundle that `npm run build` creates. A worker starts faster with it than with a new bundle.
 */
export const PREBUILT_BUNDLE = join(DIST, 'workflow-bundle.js');

/**
 * Returns the package's version and a digest of its workflow code. Workers of different builds may not be
 * able to replay each other's workflows.
 */
export function buildId(): string {
  if (builtFunction !== undefined) return builtFunction.build;
  const { version } = JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8')) as {
    version: string;
  };
  if (!existsSync(PREBUILT_BUNDLE)) return version;
  const { code } = codeOf(readFileSync(PREBUILT_BUNDLE, 'utf8'));
  return `${version}+${digest(code, 8)}`;
}

/** Returns the parts of a worker's identity that are known before the worker has reached its store. */
export function describeWorker(agents: readonly AnyAgent[], tasks?: readonly Task[]): WorkerIdentity {
  const { team, model } = builtFunction ?? {};
  const isTeamBuilt = team !== undefined && model === (process.env['CADRE_MODEL'] ?? '');
  return {
    pid: process.pid,
    ...describeMachine(),
    build: buildId(),
    team: isTeamBuilt ? team : teamHash(agents, tasks),
    generation: GENERATION,
  };
}

/** Returns the identity that Temporal shows for a worker of this process that ignores the team's record. */
export function workerIdentity(agents: readonly AnyAgent[], tasks?: readonly Task[]): string {
  return formatIdentity(describeWorker(agents, tasks));
}

/** Returns the bundle without its source map, which contains paths of the machine that built it. */
function codeOf(bundle: string): { code: string } {
  const map = bundle.lastIndexOf('\n//# sourceMappingURL=');
  return { code: map < 0 ? bundle : bundle.slice(0, map) };
}
