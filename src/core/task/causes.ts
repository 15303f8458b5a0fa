/** Describes the unsaved changes to knowledge that happened before a step. Histories store these types, so only add fields. */
import type { ArtifactReference, Stored } from '../values/stored';
import type { HiddenStep } from './hidden-step';
import type { EarlierExecutions, LearnedStep } from './step-changes';

/** The changes that a step, a vote, a map or the aggregator sees in a task that shares knowledge. */
export interface TaskView {
  /** The latest steps that had completed at its start. They lead to all others. */
  readonly learned: readonly LearnedStep[];
  readonly causes?: Causes;
}

/** The changes that a step sees at its start, in addition to those of the completed steps of this execution. */
export interface Causes {
  /** Number of steps that had completed with changes, in all executions. */
  readonly saw: number;
  /** The outermost first. */
  readonly callers?: readonly HandedChanges[];
  readonly earlier?: EarlierExecutions;
  /** The latest artifacts of type {@link ReplacedKeys}. They lead to all others. */
  readonly replaced?: readonly ArtifactReference[];
  readonly spare?: SpareSteps;
  /** The completed steps that it never sees, because they were undone before it started. */
  readonly hidden?: readonly HiddenStep[];
  /** In a row of a map, the view of the map's step. */
  readonly ofMap?: Stored<MapView>;
}

/**
 * The steps with changes that are left from the predecessor of a replacement, or from before a fork, by the id of that
 * caller. They have not seen the caller's present changes, unless it reuses them.
 */
export type SpareSteps = Readonly<Record<string, readonly string[]>>;

export interface MapView extends TaskView {
  /** The root of the task that called `map`. */
  readonly root: string;
  /** The id of the map's step. */
  readonly step: string;
}

/** The last chunk of a caller's changes for the team or for one user. */
export interface ChangeChain extends ArtifactReference {
  /** See `UserVersion.deletedAt`. */
  readonly deletedAt?: number;
}

/** The changes that a running caller had made when it called the step, or a step above it. */
export interface HandedChanges {
  readonly step: string;
  /** The round of the call. */
  readonly round: number;
  /** Number of steps that the caller saw at its start. */
  readonly saw: number;
  /** The completed steps that the caller has not seen. */
  readonly hidden?: readonly HiddenStep[];
  readonly changes: readonly ChangeChain[];
}

/** The part of a caller's work after it has received results. Its work before that is round 0. */
export interface Round {
  readonly number: number;
  /** Number of steps that had completed with changes when the round began. */
  readonly saw: number;
  /** Number of maps below the caller that had ended. Their rows have saved, so the round reads again. Default 0. */
  readonly maps?: number;
}

/** The steps that a caller sees after round 0. */
export interface LaterRounds {
  /** The latest steps that the last round sees. */
  readonly learned: readonly LearnedStep[];
  readonly hidden?: readonly HiddenStep[];
  /** For a tool with `compensate`, the round in which its agent has called it. */
  readonly ofTool?: Round;
}

/** The changes that an agent hands to the calls of one suspension. */
export interface Handed {
  /** Absent for round 0. */
  readonly round?: Round;
  /** One chain for the team, and one for each user. Absent if the agent has changed nothing. */
  readonly changes?: readonly ChangeChain[];
}

/** The rounds of an agent that delegates. */
export interface RoundsState {
  /** The suspensions with calls whose results are not delivered yet. */
  readonly handed: readonly (Handed & { readonly calls: readonly string[] })[];
  /** The round in which the agent gets each result, by the id of the call. */
  readonly returns?: Readonly<Record<string, Round>>;
  /** Absent in round 0. */
  readonly last?: Round;
  readonly hidden?: readonly HiddenStep[];
}

/** The keys that a task had changed before a map, and that the rows have changed again. */
export interface ReplacedKeys {
  /** The id of the map's step. */
  readonly id: string;
  /** The `saw` of that step. */
  readonly saw: number;
  /** The last round of each caller whose changes the rows saw. */
  readonly callers: Readonly<Record<string, number>>;
  /** `user`: absent for the team. */
  readonly keys: readonly { readonly user?: string; readonly address: string }[];
  /** The `replaced` of the map's {@link Causes}. */
  readonly follows: readonly ArtifactReference[];
}
