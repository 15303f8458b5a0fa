/** The data that a task passes to the workflow of a hook. */
import type { TaskScope } from '../task/task-scope';
import type { FailureInfo } from '../errors/failures';
import type { Stored } from '../values/stored';
import type { StepInputs } from '../task/activity-payloads';
import type { Question } from '../task/details';
import type { HookName } from './hook-names';
import type { TaskWarning } from '../task/task-warning';

export interface HookSource extends TaskScope {
  /** Id of the task or batch. */
  readonly task: string;
  /** Id of its first run. It distinguishes tasks with the same id. */
  readonly firstRunId: string;
  readonly idempotencyKey: string;
}

export interface QuestionCall {
  readonly hook: 'onQuestion';
  readonly question: Question;
  readonly agent: string;
  readonly instruction: string;
  /** Present for an approval. */
  readonly inputs?: StepInputs;
}

export interface EndCall {
  readonly hook: 'onEnd';
  readonly outcome: StoredOutcome;
  readonly batch?: true;
}

/** Names an entry of a transcript. The activity reads the messages and the scope from the store. */
export interface TurnEndCall {
  readonly hook: 'onTurnEnd';
  readonly key: string;
  readonly number: number;
}

export type StoredOutcome =
  /** `result`: the id of the output that is the result. If it is absent, all outputs are the result. */
  | {
      readonly kind: 'completed';
      readonly outputs: Readonly<Record<string, Stored>>;
      readonly result?: string;
      readonly warnings?: readonly TaskWarning[];
    }
  | { readonly kind: 'failed'; readonly failure: Pick<FailureInfo, 'type' | 'message'> }
  | { readonly kind: 'cancelled' };

export type HookRequest<Call = QuestionCall | EndCall | TurnEndCall> = HookSource & Call;

/** A call of a hook that has run out of attempts. */
export interface FailedHook {
  readonly hook: HookName;
  /** Step that asked. Absent for `onEnd` and `onTurnEnd`. */
  readonly step?: string;
  readonly idempotencyKey: string;
  readonly failure: Pick<FailureInfo, 'type' | 'message'>;
}

export type FailedHookRequest = Pick<HookSource, 'task' | 'firstRunId'> & { readonly failed: FailedHook };
