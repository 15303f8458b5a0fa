/** The part of a tool call that takes the place of `run` if the tool runs in the browser. */
import { omitUndefined } from '../../core/omit-undefined';
import type { BrowserResult } from '../../storage/browser-results';
import { digest } from '../../util/digest';
import { BrowserQuestion } from './browser-question';
import type { PlannedCall } from './plan-call';
import { readQuestionState } from './tool-questions';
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
  const isAlone = await isApprovalNeeded;
  const question = isAlone ? new BrowserQuestion(tools.context) : tools.openBrowserQuestion();
  question.add(position, { ...request, ...omitUndefined({ outputSchema }), key });
  if (!isAlone) {
    stopWorking();
    await tools.waitForOthers();
    // A tool that has the answer to its own question may still run.
    await readQuestionState(tools.attempt).last;
  }
  const result = await question.readResult(key);
  if ('refusal' in result) decide({ type: 'toolRefused', rationale: result.refusal });
  return 'refusal' in result || 'error' in result ? result : output.check(result.output);
}
