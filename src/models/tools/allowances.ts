/**
 * Keeps the allowances that people have given with the answer `always`. See `gate/allowance.ts`.
 *
 * 1. The transcript has those of finished answers. A fork, a replacement and a handoff start a new one.
 * 2. In the open answer, each attempt restores an allowance at the call that got it, so earlier calls never see it.
 *    A tool has it in its record. A delegate has no record before its step ends, so its allowance is stored here.
 */
import type { Decision } from '../../core/event-log/decision';
import { canonicalJson } from '../../core/values/json';
import { linkToOwner, ownerOfAction } from '../../storage/owner-folder';
import { fromRecord, toRecord } from '../../storage/records/record-list';
import { digest } from '../../util/digest';
import type { RequestedCall } from '../loop/open-step';
import { TOOL_ALLOWED } from './tool-approval';
import type { ToolRun } from './tool-run';

/** A question's offer of `always`, and the decisions that its answer has led to. */
interface Offer {
  readonly scope: string | undefined;
  readonly decisions: readonly Decision[];
}

/** Adds the allowance to the conversation if the person has answered `always`. Returns true in that case. */
export function noteAllowance({ trust: { state } }: ToolRun, { scope, decisions }: Offer): boolean {
  if (scope === undefined || !decisions.some(({ type }) => type === TOOL_ALLOWED)) return false;
  state.allowed = [...new Set(state.allowed).add(scope)];
  return true;
}

/** Like {@link noteAllowance}, and stores the allowance for the attempt that gets the delegate's result. */
export async function keepAllowance(run: ToolRun, requested: RequestedCall, offer: Offer): Promise<void> {
  if (!noteAllowance(run, offer)) return;
  const { artifacts, idempotencyKey } = run.context;
  const name = nameRecord(run, requested);
  await linkToOwner(artifacts, ownerOfAction(idempotencyKey), name);
  await artifacts.record(name, toRecord(offer));
}

/** Restores the allowance of a delegate whose step an earlier attempt has started. */
export async function restoreAllowance(run: ToolRun, requested: RequestedCall): Promise<void> {
  const record = await run.context.artifacts.recall(nameRecord(run, requested));
  if (record === undefined) return;
  const offer = fromRecord<Offer>(record);
  noteAllowance(run, offer);
  for (const decision of offer.decisions) run.context.decide(decision);
}

function nameRecord({ context: { idempotencyKey }, agent }: ToolRun, { place, call }: RequestedCall): string {
  return `answers/${digest(canonicalJson({ idempotencyKey, agent, place, allows: call.toolName }))}`;
}
