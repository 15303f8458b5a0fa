/** Checks the `options` that `prepare` returns for the `prepareCall` of a `ToolLoopAgent`. */
import { valueAt } from '../../core/values/json';
import { oneLine } from '../../core/text/one-line';
import { aiSdk } from '../ai-sdk';
import { invalidResult } from '../prepare';
import type { LoopSettings } from '../loop/conversation-options';

/** Throws ConfigInvalid. The AI SDK checks them again, but its error would be retried, and quotes the whole value. */
export async function checkCallOptions(
  agent: string,
  { callOptionsSchema }: LoopSettings,
  options: unknown,
): Promise<void> {
  if (callOptionsSchema === undefined) return;
  const result = await aiSdk().asSchema(callOptionsSchema).validate?.(options);
  if (result === undefined || result.success) return;
  const issues = valueAt(result.error, ['issues']) ?? result.error.cause;
  const problems = Array.isArray(issues) ? `: ${oneLine(issues.map(describeIssue).join('; '), 500)}` : '';
  throw invalidResult(agent, '`options` that match `callOptionsSchema`', `a value that does not${problems}`);
}

function describeIssue(issue: unknown): string {
  const path = [valueAt(issue, ['path']) ?? []]
    .flat()
    .map((part) => String((valueAt(part, ['key']) ?? part) as PropertyKey));
  return `${['options', ...path].join('.')}: ${String(valueAt(issue, ['message']))}`;
}
