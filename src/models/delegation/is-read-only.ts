import type { ToolSet } from 'ai';
import { readChecked } from '../checked-agent';
import { fixRights } from '../tools/declared-rights';
import { isReadingTool, providerToolNames } from '../tools/provider-tools';
import type { ToolRights } from '../tools/tool-types';
import { isWaitTask } from './wait-task';

/**
 * Returns true for an agent in code with `effect: 'read'`, a `waitTask`, and a model agent whose tools and delegates only read.
 * `ignoresOwnData`: changes of a memory or a workspace do not count as writes.
 */
export function isReadOnly(agent: object, { ignoresOwnData = false } = {}): boolean {
  const checked = readChecked(agent);
  if (checked === undefined) return Reflect.get(agent, 'effect') === 'read' || isWaitTask(agent);
  const { definition, delegates, per, space } = checked;
  if (!ignoresOwnData && (per !== undefined || space !== undefined)) return false;
  if (Reflect.get(definition, 'mcp') !== undefined) return false;
  const rights = ('agent' in definition ? definition.rights : definition.tools) ?? {};
  const tools = 'agent' in definition ? ((definition.agent.tools ?? {}) as ToolSet) : {};
  return (
    providerToolNames(tools).every((name) => isReadingTool(tools[name]) || Object.hasOwn(rights, name)) &&
    Object.values(rights).every((tool) => fixRights(tool as ToolRights).effect === 'read') &&
    [...delegates.values()].every((delegate) => isReadOnly(delegate.agent, { ignoresOwnData }))
  );
}
