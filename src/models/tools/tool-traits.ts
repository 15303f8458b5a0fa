/** Describes a tool for the page of a chat, which arranges parallel calls by what they may wait for. */
import type { ToolSet } from 'ai';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ToolTraits } from '../../core/streams/ui-part';
import type { Conversation } from '../loop/conversation-options';
import { isBrowserTool } from './browser-tool';
import { reachesAnyHost } from './known-addresses';
import type { SdkApprovals } from './sdk-approvals';
import { isRestrictedWrite } from './trust';

export function describeTool(
  { rights, tools, toolSteps, delegation }: Conversation<unknown>,
  offered: ToolSet,
  approvals: SdkApprovals | undefined,
  name: string,
): ToolTraits {
  const tool = Object.hasOwn(offered, name) ? offered[name] : undefined;
  const mayRepeat = tools.history?.mayRepeat(name) === true && !rights(name).repeatable;
  if (tool === undefined)
    return { waitsFor: 'agent', ...((delegation?.needsApproval(name) || mayRepeat) && { mayAsk: true }) };
  const { approval } = rights(name);
  const isRestricted =
    tools.trust.hasReadUntrusted && (isRestrictedWrite(rights(name)) || reachesAnyHost(rights(name)));
  const mayAsk = Boolean(
    approval || tool.needsApproval || approvals?.hasRule(name) || isRestricted || mayRepeat,
  );
  const waits = toolSteps?.has(name) || tools.workspace !== undefined;
  return omitUndefined({
    title: tool.title,
    toolMetadata: tool.metadata,
    dynamic: tool.type === 'dynamic' || undefined,
    mayAsk: mayAsk || undefined,
    waitsFor: isBrowserTool(tool) ? ('browser' as const) : waits ? ('step' as const) : undefined,
  });
}
