/** The part of a tool call that takes the place of `run` if the tool runs in the browser. */
import { omitUndefined } from '../../core/values/omit-undefined';
import type { BrowserResult } from '../../storage/browser-results';
import { digest } from '../../util/digest';
import type { Admission } from '../gate/answer-order';
import { countsAsWrite } from '../gate/writes';
import type { PlannedCall } from './plan-call';
import type { ToolRun } from './tool-run';
import type { BrowserOutput, ToolContext } from './tool-types';

export async function runInBrowser(
  tools: ToolRun,
  { call, request, use, requested, position, admission }: PlannedCall & { readonly admission: Admission },
  output: BrowserOutput,
  { decide }: ToolContext,
): Promise<BrowserResult> {
  const key = digest(JSON.stringify([tools.context.idempotencyKey, requested?.place, use.asker]), 32);
  const outputSchema = await output.readSchema();
  const asked = { ...request, ...omitUndefined({ outputSchema }), key };
  const question = await admission.shareQuestion((shared) =>
    shared.add(position, asked, countsAsWrite(call.rights)),
  );
  tools.throwIfOutOfReach();
  const result = await question.readResult(key);
  if ('refusal' in result) decide({ type: 'toolRefused', rationale: result.refusal });
  return 'refusal' in result || 'error' in result ? result : output.check(result.output);
}
