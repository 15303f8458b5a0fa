/**
 * Shows hooks a call that `toolApproval` denies as the AI SDK does: with an automatic approval response, and without events
 * of an execution. Nothing here decides whether a call runs. `call-tool.ts` refuses and records it.
 */
import { valueAt } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Decide } from '../tools/sdk-approvals';
import { parseRuleRefusal } from '../../core/delegation/classify-call';
import type { Answer } from '../loop/conversation-options';
import type { RequestedCall } from '../loop/open-step';

type Part = Answer['content'][number];

/** The SDK's objects of the denied calls. Some servers give several calls one id. */
const DENIED = new WeakSet<object>();

/** Must run before the SDK starts `toolCall`. If an earlier attempt has begun the call, its record counts. */
export async function noteDenial(
  toolCall: { readonly toolName: string },
  decide: Decide,
  requested: RequestedCall | undefined,
): Promise<void> {
  const isDenied = requested?.hasBegun
    ? readReason(valueAt(await requested.readResult(), ['refusal']), toolCall.toolName) !== undefined
    : await isDeniedNow(decide);
  if (isDenied) DENIED.add(toolCall);
}

async function isDeniedNow(decide: Decide): Promise<boolean> {
  // The call itself fails with the error of the rule.
  const status = await decide().catch(() => undefined);
  return status?.type === 'denied';
}

/** Returns true for an event about the execution of a denied call. */
export function isOfDeniedCall(event: object): boolean {
  return DENIED.has(valueAt(event, ['toolCall']) as object);
}

/** Replaces the errors of denied calls in `content`. It changes the list, which the SDK's later events share. */
export function showDenials(content: Part[]): void {
  const calls = content.filter((part) => part.type === 'tool-call');
  const requests: object[] = [];
  const responses: object[] = [];
  for (const part of content.filter((one) => one.type === 'tool-error')) {
    const reason = readReason(valueAt(part.error, ['message']), part.toolName);
    const withId = calls.filter(({ toolCallId }) => toolCallId === part.toolCallId);
    const toolCall = withId.find(({ input }) => input === part.input) ?? withId[0];
    if (reason === undefined || toolCall === undefined) continue;
    const common = { approvalId: part.toolCallId, toolCall };
    content.splice(content.indexOf(part), 1);
    requests.push({ type: 'tool-approval-request', ...common, isAutomatic: true });
    responses.push({
      type: 'tool-approval-response',
      ...common,
      approved: false,
      ...omitUndefined({ reason: reason === '' ? undefined : reason }),
    });
  }
  content.push(...([...requests, ...responses] as Part[]));
}

function readReason(message: unknown, tool: string): string | undefined {
  return typeof message === 'string' ? parseRuleRefusal(message, tool) : undefined;
}
