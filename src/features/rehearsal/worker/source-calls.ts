import type { RecordedCalls } from '../../../activities/calls/call';
import type { PlacedCall } from '../../../activities/calls/placed-call';
import { CallKeys } from '../../../activities/calls/call-keys';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { ModelUsage } from '../../../core/budget/usage';
import { type AnswerStore, SourceDeleted } from '../client/answer-store';
import type { PlannedCall } from '../client/rehearsal-records';

/** Recorded calls whose results are stored under the source task. The row's journal gets only their usage. */
export class SourceCalls implements RecordedCalls {
  private readonly keys = new CallKeys();

  constructor(
    private readonly calls: RecordedCalls,
    private readonly store: AnswerStore,
    private readonly planned: PlannedCall,
  ) {}

  async run<Result>(call: PlacedCall<Result>): Promise<Result> {
    const { store, planned } = this;
    const { kind, name, reserves, reservesLess, unpaid, usageOf, onAbort } = call;
    const record = `result-${this.keys.next({ ...call, unordered: true })}` as const;
    const known = await store.read(planned, record);
    if (known !== undefined) return known.result as Result;
    await this.calls.run<ModelUsage | undefined>({
      kind,
      name,
      request: record,
      unordered: true,
      trace: false,
      ...omitUndefined({ reserves, reservesLess, unpaid, onAbort }),
      ...(usageOf && { usageOf: (usage) => usage as ModelUsage }),
      async run(reserved) {
        // The call may have waited for its budget.
        await store.checkSource(planned);
        const result = await call.run(reserved);
        await store.write(planned, record, { result }).catch(ignoreDeletion);
        return usageOf?.(result);
      },
    });
    const stored = await store.read(planned, record);
    if (stored === undefined) throw new SourceDeleted();
    return stored.result as Result;
  }
}

export function ignoreDeletion(error: unknown): void {
  if (!(error instanceof SourceDeleted)) throw error;
}
