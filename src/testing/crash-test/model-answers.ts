import type { Call, RecordedCalls } from '../../activities/calls/call';
import { hashJson } from '../../util/hash-json';

/** The answers of models in all schedules of a test. A model gets each request once. */
export class ModelAnswers {
  /** Number of requests that went to a model. */
  requests = 0;
  private readonly answers = new Map<string, string>();

  /** Returns `calls` with reused answers, for one attempt. Budgets still count each call. */
  reusing(calls: RecordedCalls, step: string): RecordedCalls {
    const counts = new Map<string, number>();
    return {
      ...calls,
      run: (call) => {
        if (call.kind !== 'model') return calls.run(call);
        // Equal requests may get different answers, as in sampling.
        const hash = hashJson({ step, name: call.name, request: call.request });
        const count = (counts.get(hash) ?? 0) + 1;
        counts.set(hash, count);
        return calls.run({ ...call, run: (reserved) => this.answer(`${hash}/${count}`, call, reserved) });
      },
    };
  }

  private async answer<Result>(
    key: string,
    call: Call<Result>,
    ...reserved: Parameters<Call<Result>['run']>
  ): Promise<Result> {
    const known = this.answers.get(key);
    if (known !== undefined) return (JSON.parse(known) as { result: Result }).result;
    this.requests += 1;
    const result = await call.run(...reserved);
    this.answers.set(key, JSON.stringify({ result }));
    return result;
  }
}
