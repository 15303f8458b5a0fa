/** The two definitions on which the rules for failed, repeated and overlapping calls rest. */
import { canonicalJson } from '../../core/values/json';
import { digest } from '../../util/digest';
import type { ToolRights } from '../tools/tool-types';

/** Returns true if a tool counts as a write. The trust rule must not use this, because it believes an MCP server. */
export function countsAsWrite({ effect, readOnlyHint }: ToolRights): boolean {
  return effect === undefined ? !readOnlyHint : effect === 'write';
}

/** Returns the hash of a call's input. Two calls of an agent are equal if their tools and these hashes are. */
export function hashInput(input: unknown): string {
  return digest(canonicalJson(input ?? null), 10);
}
