/** The trust rule for delegates that have no model, and so no tools whose writes could ask. */
import type { AnyAgent } from '../../activities/define-agent';
import { isModelAgent } from '../../activities/definition/model-agent-mark';
import { PERSON } from '../../core/naming/names';
import type { ToolRights } from '../tools/tool-types';
import type { Delegate } from './delegates';
import { isWaitTask } from './wait-task';

/** Returns the rights of a call under the trust rule. A task, and an agent in code without `effect: 'read'`, may write. */
export function describeTrustRights({ agent, allowWritesAfterUntrusted = false }: Delegate): ToolRights {
  // A model agent's own writes ask, and a call of a person is already a question.
  const isRead =
    isModelAgent(agent) ||
    agent.name === PERSON ||
    Reflect.get(agent, 'effect') === 'read' ||
    isWaitTask(agent);
  return { effect: isRead ? 'read' : 'write', allowWritesAfterUntrusted };
}

/** Returns true for an agent in code with `compensate`. Its result is a receipt, after which other such calls do not ask. */
export function returnsReceipt(agent: AnyAgent | undefined): boolean {
  return agent !== undefined && !isModelAgent(agent) && agent.resolvedPolicy.compensation !== undefined;
}
