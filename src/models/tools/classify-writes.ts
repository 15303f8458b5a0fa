import type { ToolSet } from 'ai';
import type { ResolvedPolicy } from '../../core/attempt/policy';
import { readChecked } from '../checked-agent';
import { listDeclaredTools } from './declared-tools';
import { isReadingTool } from './provider-tools';

/** Options with a program's own tools. Those of a board, a memory or a workspace change nothing outside the task. */
const OWN_TOOLS = /^(tools|rights|mcp)\./;

/** Returns how a model agent writes in its own step. Delegates and tools with `compensate` are separate steps. */
export function classifyWrites(agent: object): ResolvedPolicy['writes'] {
  const checked = readChecked(agent);
  if (checked === undefined) return undefined;
  const { definition, factory } = checked;
  const tools = (('agent' in definition ? definition.agent.tools : definition.tools) ?? {}) as ToolSet;
  const declared = listDeclaredTools(agent);
  // The provider runs its tools inside a model call, so they do not pass the gate.
  if (declared.some(({ name, isRunByProvider }) => isRunByProvider && !isReadingTool(tools[name])))
    return undefined;
  const writes = declared.some(
    ({ name, option = '', rights }) =>
      OWN_TOOLS.test(option) && rights.effect !== 'read' && !factory.toolSteps.has(name),
  );
  return writes ? 'gated' : 'none';
}
