/** The options and the report of a rehearsal. */
import type { Budget } from '../../../core/budget/budget';
import type { TaskSelection } from '../../../core/task/selection';
import type { ModelUsage } from '../../../core/budget/usage';
import type { ScoreFunction } from '../../evaluation/client/evaluation-options';
import type { CallAnswer, CallRef } from '../call/types';

export interface RehearsalOptions extends TaskSelection {
  /** The result of `defineTeam`, with the change. Only its agents and tasks are used. */
  readonly team: { readonly agents?: readonly object[]; readonly tasks?: readonly object[] };
  /** Limits for all calls, including those of earlier runs of the same rehearsal. Needs `money`, `tokens` or `calls`. */
  readonly budget: Budget;
  /** One task, turn, batch or row instead of a selection. `call` counts the model calls of `step` from 1. */
  readonly only?: { readonly id: string; readonly step?: string; readonly call?: number };
  /** `provider/model`. Default: the model of each agent. */
  readonly model?: string;
  /** Replaces the instructions of the rehearsed agent. */
  readonly instructions?: string;
  /** Also repeats each unchanged request. A text field whose wording varies there does not count. Default false. */
  readonly baseline?: boolean;
  /** Text fields whose wording does not count: `note` for every tool, `refund.note` or `output.reason`. */
  readonly prose?: readonly string[];
  /**
   * Scores a new text (`output`) against the recorded one (`expected`). Below 0.5, it has changed.
   * Default: the text of a field counts if it differs, and the plain text of an answer is not compared.
   */
  readonly scorer?: 'exact' | { readonly judge: string } | ScoreFunction;
  /** Largest number of changed steps that passes. Every call but a summary must then have been compared, and no change be `untried`. */
  readonly maxChanged?: number;
  /** Largest number of calls at the same time. Default 10, or 4 with a local model; 1 to 1,000. */
  readonly atOnce?: number;
  /** Called before anything is sent. If it throws, the rehearsal does not start. */
  readonly onEstimate?: (estimate: RehearsalEstimate) => void | Promise<void>;
  /** Stops the rehearsal, which then returns a partial report. */
  readonly signal?: AbortSignal;
}

export interface RehearsalEstimate extends Pick<Rehearsal, 'range'> {
  /** Number of calls that an earlier run has answered. Absent for a new rehearsal. */
  readonly answered?: number;
  /** The remaining calls per model, without those of a judge. */
  readonly models: readonly {
    readonly model: string;
    readonly provider: string;
    /** Absent for a model object. */
    readonly host?: string;
    readonly calls: number;
    /** The recorded tokens at this model's price, in millionths of a US dollar. Absent if it has no price. */
    readonly microUsd?: number;
  }[];
}

/** The whole values of one difference. For new and lost tool calls, they are lists of calls. */
export interface FieldChange {
  readonly call: CallRef;
  /** The field with its list positions, such as `order.items.0.price`. */
  readonly path?: string;
  /** Absent if that answer lacks the field. */
  readonly before?: unknown;
  readonly after?: unknown;
}

/** Calls with the same difference or problem. */
export interface CallGroup {
  readonly summary: string;
  readonly steps: number;
  readonly calls: readonly CallRef[];
  /** Present if a field differs, such as `refund.total` or `output.approve`. */
  readonly field?: string;
  /** The first one is the example in `summary`. */
  readonly changes?: readonly FieldChange[];
}

/** Differences that do not count. `judge` includes a scorer, and `order` is the order of reads. */
export interface ExcusedGroup extends CallGroup {
  readonly reason: 'judge' | 'prose' | 'baseline' | 'order';
}

export interface Differences {
  readonly steps: number;
  /** Numbers, booleans, choices and ids come before texts. Among those, the largest group comes first. */
  readonly groups: readonly CallGroup[];
}

export interface RehearsalComparison {
  /** Number of calls whose answers were compared. */
  readonly compared: number;
  /** Number of steps with a difference that counts. */
  readonly changed: number;
  readonly writes: Differences;
  readonly reads: Differences;
  /** The fields of structured outputs, and the plain texts that a scorer has rejected. */
  readonly texts: Differences;
  /** Differences that do not count, with their reasons. */
  readonly excused?: readonly ExcusedGroup[];
  /** Number of calls with the same tool calls and another plain text, if there is no scorer. */
  readonly unscored: number;
  readonly notRehearsed: readonly (CallGroup & { readonly reason: string })[];
  /** Changes that a new answer cannot show, such as another `prompt`. They fail a gate. Absent if there are none. */
  readonly untried?: readonly CallGroup[];
  readonly failed: readonly CallGroup[];
  /** Number of calls that have no answer yet. */
  readonly pending: number;
}

export interface Rehearsal extends RehearsalComparison {
  readonly id: string;
  /** In ms since 1970. */
  readonly startedAt: number;
  /** The selected range of time, in ISO 8601. Absent if the selection has none. */
  readonly range?: { readonly since?: string; readonly until?: string };
  /** Numbers of selected steps and model calls. */
  readonly steps: number;
  readonly calls: number;
  /** Ids of selected tasks that could not be read. */
  readonly unreadable: readonly string[];
  /** Includes the baseline and the judge. */
  readonly usage: readonly ModelUsage[];
  /** The original usage of the compared calls. */
  readonly recordedUsage: readonly ModelUsage[];
  /** `withLocalSettings`: number of calls whose record lacks the tools and options, so that the local ones were sent. */
  readonly baseline?: RehearsalComparison & { readonly withLocalSettings: number };
  /** Present if exactly one call was selected and compared. */
  readonly answers?: { readonly recorded: CallAnswer; readonly rehearsed: CallAnswer };
  /** Present if the rehearsal has stopped early, for example with BudgetReached. */
  readonly stopped?: { readonly type: string; readonly message: string };
  readonly passed: boolean;
  /** The reasons why `passed` is false. */
  readonly problems: readonly string[];
  /** Advice that fails no gate, such as a name in `prose` that matches no text field. Absent if there is none. */
  readonly warnings?: readonly string[];
}
