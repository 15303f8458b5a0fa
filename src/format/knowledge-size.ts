import type { KnowledgeSize } from '../core/crdt/knowledge-size';
import { plain } from './agent';
import { size } from './units';

export const KNOWLEDGE_REPAIR =
  'At the limit, tasks that add knowledge fail. Empty a collection with `cadre knowledge --clear NAME`.';

export function formatTenantRepair(tenant: string): string {
  return KNOWLEDGE_REPAIR.replace('--clear', `--tenant ${tenant} --clear`);
}

/** Formats how full the knowledge is. Names the largest collections if it is nearly full. */
export function formatKnowledgeSize({ bytes, maxBytes, isNearlyFull, largest }: KnowledgeSize): string {
  const share = `${Math.floor((100 * bytes) / maxBytes)}% full (${size(bytes)} of ${size(maxBytes)})`;
  if (!isNearlyFull) return share;
  const names = largest.map((one) => `"${plain(one.name)}" (${one.type}, ${size(one.bytes)})`);
  return `${share}. Largest collections: ${names.join(', ')}`;
}
