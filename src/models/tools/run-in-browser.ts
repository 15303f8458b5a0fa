/** The part of a tool call that takes the place of `run` if the tool runs in the browser. */
import { omitUndefined } from '../../core/values/omit-undefined';
import type { BrowserResult } from '../../storage/browser-results';
import { digest } from '../../util/digest';
import { BrowserQuestion } from './browser-question';
import type { PlannedCall } from './plan-call';
import type { ToolRun } from './tool-run';
import type { BrowserOutput, ToolContext } from './tool-types';

interface WaitingCall extends PlannedCall {
  readonly isApprovalNeeded: Promise<boolean>;
  readonly stopWorking: () => void;
}

export async function runInBrowser(
  tools: ToolRun,
  { request, use, slot, position, isApprovalNeeded, stopWorking }: WaitingCall,
  output: BrowserOutput,
  { decide }: ToolContext,
): Promise<BrowserResult> {
  const key = digest(JSON.stringify([tools.context.idempotencyKey, slot?.place, use.asker]), 32);
  const outputSchema = await output.readSchema();
  // An approved call holds the lock of the questions, and asks alone.
  const shared = (await isApprovalNeeded) ? undefined : tools.browser?.question;
  const question = shared ?? new BrowserQuestion(tools.context);
  question.add(position, { ...request, ...omitUndefined({ outputSchema }), key });
  if (shared) {
    stopWorking();
    await tools.waitForOthers(position);
  }
  tools.throwIfOutOfReach();
  const result = await question.readResult(key);
  if ('refusal' in result) decide({ type: 'toolRefused', rationale: result.refusal });
  return 'refusal' in result || 'error' in result ? result : output.check(result.output);
}
