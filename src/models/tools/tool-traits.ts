/** Describes a tool for the page of a chat, which arranges parallel calls by what they may wait for. */
import type { ToolSet } from 'ai';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ToolTraits } from '../../core/streams/ui-part';
import type { Conversation } from '../loop/conversation-options';
import { isBrowserTool } from './browser-tool';
import { mayToolAsk } from './plan-call';
import type { SdkApprovals } from './sdk-approvals';

export function describeTool(
  { rights, tools, toolSteps, delegation }: Conversation<unknown>,
  offered: ToolSet,
  approvals: SdkApprovals | undefined,
  name: string,
): ToolTraits {
  const tool = Object.hasOwn(offered, name) ? offered[name] : undefined;
  if (tool === undefined) return { waitsFor: 'agent', ...(delegation?.mayAsk(name) && { mayAsk: true }) };
  const approval = Boolean(tool.needsApproval) || approvals?.hasRule(name) === true;
  const waits = toolSteps?.has(name) || tools.workspace !== undefined;
  // A function of the rights that fails takes the exemption away.
  const { decideCall } = rights(name);
  const worst = decideCall ? { ...rights(name), allowWritesAfterUntrusted: false } : rights(name);
  return omitUndefined({
    title: tool.title,
    toolMetadata: tool.metadata,
    dynamic: tool.type === 'dynamic' || undefined,
    mayAsk: mayToolAsk(tools, { name, rights: worst, approval }) || undefined,
    waitsFor: isBrowserTool(tool) ? ('browser' as const) : waits ? ('step' as const) : undefined,
  });
}
