/** The input of `describeQuestion`. */
import type { ChangedCall } from '../delegation/changed-call';
import type { StepEffect } from '../delegation/step-effect';
import type { TaskState } from '../event-log/state';
import type { Question } from '../task/details';
import type { QuestionCard } from './card';

/** Anything that waits for a person. */
export type Wait = Question | { readonly kind: 'blocksQueue'; readonly step: string };

/** A call of a tool or an agent, without the wrapper of a tool's step. Values that cannot be read are absent. */
export interface LoadedCall {
  readonly name: string;
  readonly input?: unknown;
  readonly result?: unknown;
}

export interface LoadedEffect extends LoadedCall, StepEffect {
  readonly originalTask?: string;
}

/** The recorded facts about a wait, with its stored values loaded. */
export interface WaitFacts<Kind extends Wait['kind'] = Wait['kind']> {
  readonly task: string;
  /** The question may no longer be open in this state. */
  readonly state: TaskState;
  readonly wait: Extract<Wait, { readonly kind: Kind }>;
  readonly since: number;
  readonly owner?: string;
  /** Present in a fork: the id of its original. */
  readonly original?: string;
  /** The call of the step that waits. */
  readonly call: LoadedCall;
  /** The `about` of a question. */
  readonly about?: unknown;
  /** `result`: that of the recorded call. */
  readonly changedCalls?: readonly (ChangedCall & Pick<LoadedCall, 'result'>)[];
  /** Present if the data that the person must see cannot be read: the message of the error. */
  readonly unreadable?: string;
  /** Absent if the store has failed. */
  readonly earlier?: { readonly effects: readonly LoadedEffect[]; readonly omitted: number };
}

/** The fields of a card that depend on the kind of its question. */
export interface CardText
  extends Pick<QuestionCard, 'title'>,
    Partial<Pick<QuestionCard, 'warnings' | 'reasons' | 'details' | 'answers' | 'advice'>> {
  /** The call that an approval would let run. */
  readonly proposed?: LoadedCall;
}
