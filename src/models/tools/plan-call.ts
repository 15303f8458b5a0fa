import { canonicalJson } from '../../core/json';
import { omitUndefined } from '../../core/omit-undefined';
import type { BegunTool, ToolNames } from '../../storage/transcript/entries';
import type { ToolSlot } from '../loop/open-step';
import type { ToolApproval } from './tool-approval';
import { keepTypes } from './tool-names';
import type { ToolCall } from './tool-types';

interface PlannedCall {
  readonly use: Omit<BegunTool, keyof ToolNames>;
  readonly rules: readonly ToolApproval[];
  readonly input: unknown;
  /** True if the tool may write, and the model has read untrusted text. */
  readonly isRestricted: boolean;
}

/**
 * Returns the input and the rules of a call. One that has begun keeps its input, and asks as it did then. `cause`: the
 * origin of the untrusted text, if the team asks before writes.
 */
export function planCall(
  { rights, approval = false, input: parsed }: ToolCall,
  slot: ToolSlot | undefined,
  hasReadUntrusted: boolean,
  cause?: string,
): PlannedCall {
  const { effect = 'write', allowWritesAfterUntrusted = false, trusted = false } = rights;
  const own = [rights.approval ?? false, approval].filter((rule) => rule !== false);
  const isRestricted = effect === 'write' && !allowWritesAfterUntrusted && hasReadUntrusted;
  const today = isRestricted ? [true] : own;
  const { begun, sent } = slot ?? {};
  const input = begun === undefined ? parsed : keepTypes('input' in begun ? begun.input : sent, parsed);
  if (begun?.asks !== undefined) {
    // The function's first result is recorded. Without a record, a person decides.
    const rules = begun.asks === 'always' ? [true] : own.length > 0 ? today : [() => true];
    return { use: begun, rules, input, isRestricted };
  }
  const flag = (value: boolean): true | undefined => value || undefined;
  const use = omitUndefined({
    input: slot === undefined || canonicalJson(input) === canonicalJson(sent) ? undefined : input,
    asks: today.length === 0 ? undefined : today.includes(true) ? ('always' as const) : ('byRule' as const),
    hasApproval: flag(own.length > 0),
    cause: isRestricted && !own.includes(true) ? cause : undefined,
    exclusive: flag(effect === 'write' || own.length > 0),
    trusted: flag(trusted),
  });
  return { use, rules: today, input, isRestricted };
}
