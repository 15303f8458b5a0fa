/** Lists the calls of a model agent that can need a person's approval. It runs none of the user's rules. */
import type { AnyAgent } from '../../../activities/define-agent';
import { isRecord, valueAt } from '../../../core/values/json';
import { readChecked } from '../../../models/checked-agent';
import { listGatedDelegates } from '../../../models/delegation/delegates';
import { type DeclaredTool, listDeclaredTools } from '../../../models/tools/declared-tools';
import { NEVER_ASK } from '../../../models/workspace/options';
import type { MemberApproval } from '../member-api';

export function listApprovals(agent: AnyAgent): MemberApproval[] {
  const checked = readChecked(agent);
  if (checked === undefined) return [];
  const { definition, delegates } = checked;
  const settings = 'agent' in definition ? valueAt(definition.agent, ['settings']) : definition;
  const approvals = new Map<string, MemberApproval['when']>();
  for (const tool of listDeclaredTools(agent)) {
    const when = classifyTool(tool, settings);
    if (when !== undefined) approvals.set(tool.name, when);
  }
  for (const name of delegates.keys()) {
    const rule = readSdkRule(settings, name);
    if (rule === 'user-approval') approvals.set(name, 'always');
    if (typeof rule === 'function') approvals.set(name, 'byRule');
  }
  for (const name of listGatedDelegates(delegates)) approvals.set(name, 'always');
  return [...approvals].map(([name, when]) => ({ name, when }));
}

/** Returns the entry of a ToolLoopAgent's `toolApproval` for a tool. */
function readSdkRule(settings: unknown, name: string): unknown {
  const rules = valueAt(settings, ['toolApproval']);
  return isRecord(rules) ? (valueAt(rules, [name, 'type']) ?? rules[name]) : rules;
}

function classifyTool(
  { name, rights, approval, isRunByProvider }: DeclaredTool,
  settings: unknown,
): MemberApproval['when'] | undefined {
  if (isRunByProvider) return undefined;
  const rules = [
    rights.approval,
    approval,
    valueAt(settings, ['tools', name, 'needsApproval']),
    readSdkRule(settings, name),
  ];
  if (rules.includes(true) || rules.includes('user-approval')) return 'always';
  if (rules.some((rule) => typeof rule === 'function' && rule !== NEVER_ASK)) return 'byRule';
  const isRestricted = rights.effect !== 'read' && rights.allowWritesAfterUntrusted !== true;
  return isRestricted ? 'afterUntrusted' : undefined;
}
