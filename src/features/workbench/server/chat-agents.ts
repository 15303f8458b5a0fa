import type { AnyAgent } from '../../../activities/define-agent';
import { jsonSchemaOf } from '../../../activities/schemas/json-schema';
import { readBuiltIn } from '../../../activities/definition/built-in-mark';
import { isRecord, valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { ChatAgent } from '../chat-api';
import { readAgentSetup } from './agent-setup';

const NEEDS_TEXT =
  'This agent takes structured input, but a chat sends text. To chat with it, let its `input` schema accept a string.';

/** Lists the user's agents, without those that Cadre adds for tools and questions. */
export function listChatAgents(agents: readonly AnyAgent[]): ChatAgent[] {
  return agents
    .filter((agent) => !['toolStep', 'person'].includes(readBuiltIn(agent)?.kind ?? ''))
    .map((agent) => ({
      name: agent.name,
      description: agent.description,
      ...omitUndefined({ setup: readAgentSetup(agent) }),
      ...(!mayAcceptText(jsonSchemaOf(agent.input)) && { obstacle: NEEDS_TEXT }),
    }));
}

/** Also returns true for an unknown schema. The turn then reports a mismatch. */
function mayAcceptText(schema: unknown): boolean {
  const { type = 'string', oneOf, anyOf = oneOf } = isRecord(schema) ? schema : {};
  // An agent in code gets a message with attachments as `{ text, files }`.
  if (['text', 'files'].every((field) => valueAt(schema, ['properties', field]))) return true;
  return Array.isArray(anyOf) ? anyOf.some(mayAcceptText) : [type].flat().includes('string');
}
