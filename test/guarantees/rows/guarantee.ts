import type { CadreConfig } from '../../../src';
import type { UndoResult } from '../../../src/core/saga/take-back';
import { PATH_IDS, type PathId } from '../paths';
import type { PathContext, Start } from '../paths/path';
import type { Sandboxes } from '../stage/sandboxes';
import type { Stall } from '../stage/stalls';
import type { JobStep } from '../team/job';

/** A row of the table. Its scenario runs on every path that `except` does not name. */
export interface Guarantee {
  readonly name: string;
  /** The claim that the scenario checks, as the docs show it. */
  readonly claim: string;
  /** Paths to which the guarantee does not apply, each with the reason. */
  readonly except?: Partial<Record<PathId, string>>;
  /** Paths on which the guarantee is broken, each with the symptom. Their tests must fail. */
  readonly broken?: Partial<Record<PathId, string>>;
  /** Changes to the team's configuration. With `budget`, each cell starts its own worker. */
  readonly config?: Pick<CadreConfig, 'budget' | 'tenantBudget'> & { readonly hooks?: true };
  /** The fault that `fault` causes. Default: a crash. */
  readonly stall?: Stall;
  readonly scenario: (context: ScenarioContext) => Promise<void>;
}

export interface ScenarioContext extends Pick<PathContext, 'cell' | 'client' | 'service'> {
  /** Id of the path, and the suffix of the agents that exist once per path. */
  readonly path: PathId;
  /** Number of workers that run the team, on paths with workers. */
  readonly workers: number;
  readonly sandboxes: Sandboxes;
  readonly start: Start;
  /** Kills the worker or the function, or causes the row's stall. Call it while a request hangs or is held. */
  readonly fault: () => Promise<void>;
}

const DELEGATE = 'A delegate cannot be a pivot. Call the pivot from `run`.';
const NESTED = 'A called task or a mapped row cannot have a pivot. Call the pivot from the outermost task.';
/** The exception of the rows that need a pivot. */
export const NO_PIVOT = { delegation: DELEGATE, thread: DELEGATE, nested: NESTED, mapped: NESTED };

/** The exception of the rows that undo a completed task. */
export const NO_UNDO = { call: '`callTask` keeps no task that could be undone.' };

/** The exception of the rows that kill a worker. */
export const NO_CRASH = { call: '`callTask` runs in the process of its caller, so no worker can take over.' };

/** The exception of the rows that continue with a larger budget. */
export const NO_RESUME = {
  call: '`callTask` keeps no task that could be resumed.',
  thread: 'A turn cannot be resumed. Send a new message with a larger budget.',
};

/** The exception of the rows that edit a message. */
export const NO_EDIT = exceptAllBut(['thread'], 'Only a thread has messages to edit.');

/** Returns the exception of a row that applies only to `paths`. */
export function exceptAllBut(paths: readonly PathId[], reason: string): Partial<Record<PathId, string>> {
  return Object.fromEntries(PATH_IDS.filter((id) => !paths.includes(id)).map((id) => [id, reason]));
}

/** Returns the result of an undo with this number of compensations. A map counts as one step of its task. */
export function undone(path: PathId, count: number): UndoResult {
  return { undone: path === 'mapped' ? 1 : count, skipped: 0 };
}

/** Returns a step for an agent of `team/agents.ts`. */
export function step(id: string, agent = 'plain', more: Partial<JobStep> = {}): JobStep {
  return { id, agent, ...more };
}
