/** Checks the option `calls` for the tools that a provider runs. */
import type { ToolSet } from 'ai';
import { invalid } from '../../activities/definition/agent-fields';
import { valueAt } from '../../core/values/json';
import { providerToolNames } from '../tools/provider-tools';
import type { CallRules } from './call-rules';

/** Throws ConfigInvalid if a tool that the provider runs has a `max`, or is a whole MCP server. */
export function checkProviderRules(agent: string, rules: CallRules, tools: ToolSet | undefined): void {
  for (const name of providerToolNames(tools)) {
    const range = rules.get(name);
    if (range === undefined) continue;
    if (String(valueAt(tools, [name, 'id'])).endsWith('.mcp'))
      throw invalid(
        agent,
        `calls.${name}`,
        'left out, because Cadre cannot count the calls of a hosted MCP server. Use `mcp` of the agent',
        range,
      );
    if (range.max === Infinity) continue;
    const expected =
      '{ min } without a maximum, because the provider runs this tool and Cadre cannot stop a call';
    throw invalid(agent, `calls.${name}`, expected, range);
  }
}
