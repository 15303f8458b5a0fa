/** Undoes a step again if its attempt has had an effect after the first undo. */
import type { LateAttempt } from '../../core/saga/repeated-undo';
import { INLINE_MAXIMUM_BYTES } from '../../core/values/stored';
import type { ArtifactStore } from '../../storage/artifact-store';
import type { EffectLedger } from '../../storage/ledger/effect-ledger';
import { store } from '../../storage/stored-values';
import type { AttemptScope } from './scope';

/** Starts the task that undoes the attempt, and returns its id. Returns undefined if there is no undo to repeat. */
export type RepeatUndo = (
  execution: { readonly workflowId: string; readonly runId: string },
  late: LateAttempt,
) => Promise<string | undefined>;

interface LateWork extends Omit<LateAttempt, 'output'> {
  /** Absent if the attempt has no output. */
  readonly returned?: { readonly output: unknown };
}

interface Dependencies {
  readonly ledger: EffectLedger;
  /** The store of the attempt's task. */
  readonly artifacts: ArtifactStore;
  readonly repeatUndo: RepeatUndo | undefined;
}

const MAY_REMAIN =
  'An attempt returned after its step was undone, so its effect may remain. Look for the effect by its idempotency key';

/** Does nothing unless the action has a tombstone. Logs a warning if no undo starts. Never rejects. */
export async function undoLateAttempt(
  { log, task: workflowId, runId, rowCalls }: AttemptScope,
  { returned, ...work }: LateWork,
  { ledger, artifacts, repeatUndo }: Dependencies,
): Promise<void> {
  const fields = { idempotencyKey: work.action };
  try {
    if (!(await ledger.isTombstoned(work.action))) return;
    // A row that runs inside its batch has no history from which a task could start.
    if (repeatUndo === undefined || runId === undefined || rowCalls !== undefined)
      return log.warn(MAY_REMAIN, fields);
    const output = returned && (await store(artifacts, returned.output ?? null, INLINE_MAXIMUM_BYTES));
    const undo = await repeatUndo({ workflowId, runId }, { ...work, output });
    if (undo === undefined) log.warn(MAY_REMAIN, fields);
    else
      log.info('An attempt returned after its step was undone, so the undo runs again', { ...fields, undo });
  } catch (error) {
    log.warn(
      'An attempt returned late, and could not be undone again. Look for its effect by its idempotency key',
      {
        ...fields,
        error,
      },
    );
  }
}
