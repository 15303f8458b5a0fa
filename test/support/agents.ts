import { z } from 'zod';
import { type AgentDefinition, type AnyAgent, defineAgent } from '../../src/activities/define-agent';
import type { AgentContext } from '../../src/activities/agent-context';
import type { WithBoard } from '../../src/activities/board/board';

/** Returns an agent that accepts any input and output, and runs a function of the test. */
export function agent(
  name: string,
  act: (input: unknown, context: AgentContext & WithBoard) => unknown,
  options: Partial<
    Pick<
      AgentDefinition<unknown, unknown>,
      'policy' | 'pool' | 'skills' | 'compensate' | 'compensation' | 'budget' | 'trusted' | 'effect'
    >
  > = {},
): AnyAgent {
  return defineAgent({
    name,
    description: `the agent ${name}`,
    input: z.unknown(),
    output: z.unknown(),
    act: async (input, context) => act(input, context),
    ...options,
  });
}

/** Returns a step of a plan. Its instruction contains its id. */
export function step(id: string, agentName: string, more: { needs?: string[]; input?: unknown } = {}) {
  return { id, agent: agentName, instruction: `do ${id}`, ...more } as const;
}
