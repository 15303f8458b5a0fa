/**
 * The trust rule for a replacement in code. A model calls a model agent or a lookup without a question, even after
 * untrusted text. An agent in code that takes such a call over has no tools that could ask, so it asks before it starts.
 */
import { CadreError } from '../../core/errors/failures';
import type { ActRequest } from '../../core/task/activity-payloads';
import type { AgentContext } from '../agent-context';
import type { AnyAgent } from '../define-agent';
import { isModelAgent } from '../definition/model-agent-mark';

/** The field of an agent with which a test answers this question, because it comes before `act`. */
export const ASK_BEFORE_ACT = Symbol.for('cadre.askBeforeAct');

type TestedAgent = AnyAgent & { readonly [ASK_BEFORE_ACT]?: (context: AgentContext) => AgentContext['ask'] };

/** Throws ApprovalRefused after a no. `called`: the agent that the model has called. */
export async function approveReplacement(
  agent: TestedAgent,
  called: AnyAgent | undefined,
  { authors, caller }: Pick<ActRequest, 'authors' | 'caller'>,
  input: unknown,
  context: AgentContext,
): Promise<void> {
  // A background job has no caller, and its start has asked.
  const isAfterUntrusted = caller !== undefined && authors?.isRequest && !authors.onlyReceipts;
  if (!isAfterUntrusted || !writesUnasked(agent) || (called && writesUnasked(called))) return;
  const ask = agent[ASK_BEFORE_ACT]?.(context) ?? context.ask;
  const { answer, note } = await ask({
    name: 'replacement.approval',
    question: `May the agent ${agent.name} take this call over? A model has made it after untrusted text. If the agent only reads, set \`effect: 'read'\` on it.`,
    options: ['yes', 'no'],
    about: input,
  });
  if (answer === 'yes') return;
  const refusal = `A person refused to let ${agent.name} take the call over`;
  throw new CadreError('ApprovalRefused', note === '' ? refusal : `${refusal}: ${note}`);
}

function writesUnasked(agent: AnyAgent): boolean {
  return !isModelAgent(agent) && agent.effect !== 'read';
}
