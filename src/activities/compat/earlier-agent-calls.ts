/** The calls of other agents while workers of earlier releases may continue the task. */
import { usesEarlierLayout } from '../../storage/compat/earlier-layout';
import { AgentCalls } from '../delegation/agent-calls';

export function createAgentCalls(...parts: ConstructorParameters<typeof AgentCalls>): AgentCalls {
  return usesEarlierLayout() ? new EarlierAgentCalls(...parts) : new AgentCalls(...parts);
}

class EarlierAgentCalls extends AgentCalls {
  /** Those workers could not replay a task that has left out calls. */
  override get isRefusable(): boolean {
    return false;
  }

  /** Those workers need all calls. */
  protected override nextLogged(): undefined {
    return undefined;
  }
}
