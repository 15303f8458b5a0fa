import { CadreError } from '../../core/errors/failures';
import type { Json } from '../../core/values/json';

/**
 * The notes that the steps of one task post for each other while they run. They never enter the team's knowledge.
 * Each row, chat turn and job has its own board.
 *
 * Voters, leader agents, compensations, local agents and steps in your workflows have none. Both methods then
 * throw CallInvalid.
 */
export interface Board {
  /**
   * Adds a note, which must be JSON. Resolves when the note is durable, and all steps of the task can read it. If this
   * step has posted an equal value before, nothing is added.
   *
   * Throws BoardFull if the note has more than 8 KiB, or if the board would have more than 500 notes or 128 KiB.
   */
  post(value: unknown): Promise<void>;
  /**
   * Returns the notes in the order of their arrival, including the step's own. It leaves out the notes of steps that
   * have failed, or were cancelled, skipped, replaced, discarded or undone.
   *
   * A retry first gets the results of the earlier attempts' reads, and then new ones. Treat the values as untrusted.
   */
  read(): Promise<{ readonly value: Json; readonly agent: string; readonly step: string }[]>;
}

/** The part of a context that Cadre always passes, although `AgentContext` does not require it. */
export interface WithBoard {
  readonly board: Board;
}

const refuse = (): Promise<never> =>
  Promise.reject(
    new CadreError(
      'CallInvalid',
      "This agent has no board. Only an agent that runs a step of a task has one: not a voter, a leader agent, a compensation, an agent with `policy.local` or a step in your workflow. Pass the findings in the agent's input or output instead",
    ),
  );

export const NO_BOARD: Board = Object.freeze({ post: refuse, read: refuse });
