/** The definitions on which the rules for failed, repeated and overlapping calls rest. */
import { hasWorked, isRepeat, readRemains } from '../../core/delegation/call-outcome';
import { truncate } from '../../core/text/one-line';
import { canonicalJson } from '../../core/values/json';
import type { BegunTool } from '../../storage/transcript/entries';
import { digest } from '../../util/digest';
import type { ToolRights } from '../tools/tool-types';
import type { EarlierCall } from './types';

const SHOWN_INPUT_LENGTH = 1000;

/** Returns true if a tool counts as a write. The trust rule must not use this, because it believes an MCP server. */
export function countsAsWrite({ effect, readOnlyHint }: ToolRights): boolean {
  return effect === undefined ? !readOnlyHint : effect === 'write';
}

/** Returns the hash of a call's input. Two calls of an agent are equal if their tools and these hashes are. */
export function hashInput(input: unknown): string {
  return digest(canonicalJson(input ?? null), 10);
}

/** Returns the input of an unanswered call as the questions of later writes show it. */
export function showInput(input: unknown): string {
  return truncate(canonicalJson(input ?? null), SHOWN_INPUT_LENGTH);
}

/** Returns true if a call has completed, and may have changed the outside world. */
export function isCompletedWrite({ isWrite, outcome }: EarlierCall): boolean {
  return isWrite && hasWorked(outcome) && !isRepeat(outcome);
}

/** Like {@link isCompletedWrite}, but also true for a failed write that no undo has taken back. */
export function mayHaveChanged(call: EarlierCall): boolean {
  return isCompletedWrite(call) || (call.isWrite && readRemains(call.outcome).effect !== 'none');
}

/** Returns the name under which a replaced turn lists a call of a tool without `compensate`. `id`: see `ToolNames`. */
export function identifyToolCall(agent: string, id: string): string {
  const [hash] = id.split('-');
  return `${agent}/${hash}`;
}

/** Returns the name that all calls of a tool without `compensate` share. The calls of a step have that of its agent. */
export function identifyTool(agent: string, tool: string): string {
  return `${agent}/${tool}`;
}

/** Like {@link identifyToolCall}, for a delegate or the agent of a tool with `compensate`. */
export function identifyStepCall(agent: string, input: unknown): string {
  return `${agent} ${hashInput(input)}`;
}

/** Returns the idempotency key of a tool's call. `action`: the key of its step. */
export function makeToolCallKey(action: string, id: string): string {
  return `${action}/tool-${id}`;
}

/** Returns the idempotency key with which a call runs. A second try keeps that of the first. */
export function readCallKey(
  { idempotencyKey }: { readonly idempotencyKey: string },
  { id, key }: BegunTool,
): string {
  return key ?? makeToolCallKey(idempotencyKey, id);
}

/** Returns false for the key of a delegate's failed call, which is the id of its step. */
export function isToolCallKey(key: string): boolean {
  return key.includes('/tool-');
}

/** Returns true if two keys of the form `root/step/kind` belong to one task. */
export function haveSameRoot(one: string, other: string): boolean {
  const readRoot = (key: string): string => key.split('/').slice(0, -2).join('/');
  return readRoot(one) === readRoot(other);
}
