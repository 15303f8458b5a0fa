/** Checks the option `calls` when an agent is defined. The agent's first step checks the names that only an MCP server knows. */
import type { ToolSet } from 'ai';
import type { CheckedAgent } from '../checked-agent';
import { POST_NOTE } from '../board/post-note';
import { listDelegateTools } from '../delegation/delegates';
import { listServerTools } from '../mcp/active-servers';
import { MEMORY_TOOLS } from '../memory/user-memory';
import { WORKSPACE_TOOLS } from '../workspace/options';
import { checkRuleNames } from './call-rules';
import { checkProviderRules } from './provider-rules';

/** Throws ConfigInvalid. */
export function checkDeclaredRules<Input, Output>({
  definition,
  delegates,
  per,
  space,
  rules,
}: Required<CheckedAgent<Input, Output>>): void {
  const isWrapped = 'agent' in definition;
  const tools = (isWrapped ? definition.agent.tools : definition.tools) as ToolSet | undefined;
  const known = [
    ...Object.keys({ ...tools, ...(isWrapped && definition.rights) }),
    ...listDelegateTools(delegates),
    ...(per === undefined ? [] : MEMORY_TOOLS),
    ...(space === undefined ? [] : WORKSPACE_TOOLS),
    ...(definition.board === true ? [POST_NOTE] : []),
  ];
  const names = [...rules.keys()];
  const servers = isWrapped ? {} : (definition.mcp ?? {});
  checkRuleNames(definition.name, names, [...known, ...listServerTools(servers, names)]);
  checkProviderRules(definition.name, rules, tools);
}
