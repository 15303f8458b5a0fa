import type { AgentContext } from '../../activities/agent-context';

/** Asks a person before a write tool runs. Throws an error for the model if the person refuses. `sent`: the input as the model sent it. */
export async function approveWrite(
  { ask, decide }: Pick<AgentContext, 'ask' | 'decide'>,
  tool: string,
  sent: unknown,
): Promise<void> {
  const { answer, note } = await ask({
    name: 'approval',
    question: `May the tool ${tool} run with this input? The model has read untrusted text from another step.`,
    options: ['yes', 'no'],
    about: parsed(sent),
  });
  if (answer === 'yes') return;
  const rationale = `A person refused this call of the tool ${tool}${note === '' ? '' : `: ${note}`}`;
  decide({ type: 'toolRefused', rationale });
  throw new Error(rationale);
}

function parsed(sent: unknown): unknown {
  try {
    return typeof sent === 'string' ? JSON.parse(sent) : sent;
  } catch {
    // A hook of the agent may have repaired the call.
    return sent;
  }
}
