import { valueAt } from '../../core/values/json';
import { isWriteTool, providerToolNames } from '../tools/provider-tools';
import type { Conversation } from './conversation-options';

/**
 * Returns true if a conversation may write outside its recorded tool calls: in a hook, or in a tool that the provider
 * runs. `wrapped`: the agent's ToolLoopAgent, if it has one.
 */
export function mayHaveUnrecordedEffects(
  conversation: Pick<Conversation<unknown>, 'rights' | 'settings'>,
  wrapped: object | undefined,
): boolean {
  const { stopWhen: _stopWhen, tools = {}, ...settings } = conversation.settings;
  const hasHook =
    Object.values(settings).some((setting) => typeof setting === 'function') ||
    Object.values(tools).some((tool) => tool.onInputStart ?? tool.onInputDelta ?? tool.onInputAvailable);
  const hasProviderWrite =
    providerToolNames(tools).some((name) => isWriteTool(conversation, name)) ||
    valueAt(settings.providerOptions, ['anthropic', 'mcpServers']) !== undefined;
  return hasHook || hasProviderWrite || (wrapped !== undefined && isOfSubclass(wrapped));
}

function isOfSubclass(agent: object): boolean {
  const parent = Reflect.getPrototypeOf(Reflect.getPrototypeOf(agent) ?? {});
  return parent !== null && 'generate' in parent;
}
