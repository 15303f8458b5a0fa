import type { AnyAgent } from '../../../activities/define-agent';
import { LEADER_AGENTS } from '../../../activities/election/roster';
import { type AgentThrottle, KEY_EXPECTED } from '../../../activities/throttle';
import { CadreError, fieldError } from '../../../core/errors/failures';
import { isKey } from '../../../core/naming/key';
import { fallbackOf } from '../../../core/attempt/policy';
import { type TaskScope, scopeFields } from '../../../core/task/task-scope';

/** Returns the key for an attempt of a task. Throws AgentInputInvalid, which shows that the agent has not run. */
export function throttleKey(
  { name, throttle: { key = name } }: { readonly name: string; readonly throttle: AgentThrottle },
  task: TaskScope,
): string {
  if (typeof key === 'string') return key;
  const field = `\`throttle.key\` of agent "${name}"`;
  let result: unknown;
  try {
    result = key(scopeFields(task));
  } catch (cause) {
    throw new CadreError('AgentInputInvalid', `Expected ${field} to return a key, got ${String(cause)}`, {
      cause,
    });
  }
  if (isKey(result)) return result;
  throw fieldError('AgentInputInvalid', `the result of ${field}`, KEY_EXPECTED, result);
}

/** Throws ConfigInvalid if agents with the same key have different limits, or if the leader runs a throttled agent. */
export function checkThrottles(agents: readonly AnyAgent[]): void {
  const first = new Map<unknown, { name: string; limits: string }>();
  const ofLeader = new Set<string | undefined>(LEADER_AGENTS);
  for (const name of ofLeader)
    ofLeader.add(fallbackOf(agents.find((one) => one.name === name)?.resolvedPolicy));
  for (const { name, throttle } of agents) {
    if (throttle === undefined) continue;
    if (ofLeader.has(name))
      throw fieldError(
        'ConfigInvalid',
        `\`throttle\` of agent "${name}"`,
        'omitted, because the leader runs this agent',
        throttle,
      );
    const { key = name, atOnce, perSecond } = throttle;
    const limits = JSON.stringify({ atOnce, perSecond });
    const other = first.getOrInsert(key, { name, limits });
    if (other.limits === limits) continue;
    throw new CadreError(
      'ConfigInvalid',
      `Expected \`throttle\` of agent "${name}" to have the limits of agent "${other.name}", which has the same key: ${other.limits}, got ${limits}`,
    );
  }
}
