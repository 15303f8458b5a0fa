/** The description of a team: who calls whom, and how each agent behaves. */

export interface Team {
  /** Also decides the person's answers. */
  readonly seed: number;
  /** The moves of the task's `run`. */
  readonly script: Script;
  /** The task's budget of model calls. */
  readonly budget?: number;
  /** The worker is killed during this request to the world, counted from 1. */
  readonly killAt?: number;
  /** Present if the agents post and read. `killAt` counts only the requests about the board. */
  readonly board?: { readonly killAt?: number };
  /** Model calls and writes take up to 4 s. With `mixed`, most are much shorter. Default: they take no time. */
  readonly pace?: 'mixed' | 'slow';
  /** `map` runs the script as a row. `chat` runs its only call as a turn. Default: `task`. */
  readonly host?: 'task' | 'map' | 'chat';
  /** The task is forked: while its lead waits for its second answer, or after its end, at this share of its log. */
  readonly fork?: 'open' | number;
  /** Its models say yes to each recovery check and each control. */
  readonly agrees?: true;
  /** The person answers `always` in place of yes, if a question offers it. */
  readonly saysAlways?: true;
  /** Present if no script fails, repeats a call or is cut off. */
  readonly isFaultless?: true;
}

export interface Script {
  /** The moves of a round run in parallel. For a model, a round is one answer. */
  readonly rounds: readonly (readonly Move[])[];
  readonly ending: Ending;
  /**
   * The first undo of each of the agent's bookings fails. The person retries it `soon`, or releases the writes and retries
   * it only `afterwards`, when `run` has got the result of its call. With `onTimer`, all ten attempts fail in an outage,
   * and the person does nothing.
   */
  readonly undoIsRetried?: 'soon' | 'afterwards' | 'onTimer';
}

/**
 * - `answers` claims success, whatever has happened. `stumbles` does so after a short outage.
 * - `fails` is a permanent error, and `outage` an error that lasts until a breaker opens.
 * - `misfits` returns an output that only the loose schema accepts.
 * - `loops` calls a tool until the step limit, and then claims success. `silent` returns no text.
 */
export type Ending = 'answers' | 'stumbles' | 'fails' | 'outage' | 'misfits' | 'loops' | 'silent';

/** `answer` claims success. The later rounds run only if that answer is sent back. */
export type Move =
  Write | Call | Vote | { readonly kind: 'note' | 'look' | 'misspell' | 'answer'; readonly id: string };

/** A booking has a compensation, and a mail has none. */
export interface Write {
  readonly kind: 'book' | 'mail';
  readonly id: string;
  /** The write happens, and then its tool throws. */
  readonly losesReply?: true;
  /** A fault of the service that the call's input does not show. A rejected write has no effect. */
  readonly fault?: 'rejected' | 'rejected once' | 'reply lost once';
  /** The form of its `fault`: a timeout, or a result with `success: false`. Default: an ordinary error. */
  readonly failsWith?: 'timeout' | 'result';
  /** The id of a failed move whose goal this one reaches in another way. */
  readonly replaces?: string;
  /** Present if it is the move that it `replaces`, in other words. */
  readonly isReworded?: true;
  /** The person's answer, if the call asks. `stop` cancels the step that asks. Default: random. */
  readonly verdict?: 'yes' | 'no' | 'never' | 'stop';
}

export interface Call {
  readonly kind: 'call' | 'handoff';
  readonly id: string;
  readonly agent: string;
  /** The scripts of the agent and of its replacements. An agent without one just answers. */
  readonly scripts: Readonly<Record<string, Script>>;
  /** Only for callers that are code. */
  readonly isCaught?: true;
  /** Only for all calls of a round of `run`, which then continues after the first success. */
  readonly races?: true;
  /** Only for all calls of a race. `run` never reads the results of the losers, and may abort them. Default: it reads them. */
  readonly losers?: 'ignored' | 'aborted';
  readonly verdict?: Write['verdict'];
  readonly replaces?: Write['replaces'];
  readonly isReworded?: true;
}

export interface Vote {
  readonly kind: 'vote';
  readonly id: string;
  /** The choice of each voter, or `fails`. */
  readonly ballots: Readonly<Record<string, string>>;
  /** Present if the vote requires this quorum. */
  readonly quorum?: 'majority' | 'unanimous';
}

export const JUST_ANSWERS: Script = { rounds: [], ending: 'answers' };

export function isCall(move: Move): move is Call {
  return move.kind === 'call' || move.kind === 'handoff';
}

export function isWrite(move: Move): move is Write {
  return move.kind === 'book' || move.kind === 'mail';
}

export function isRacer(move: Move): move is Call {
  return isCall(move) && move.races === true;
}

/** Returns the name of the tool or the agent that a move calls. */
export function nameCallee(move: Move): string {
  return isCall(move) ? move.agent : move.kind;
}

/** Returns the moves of a script and of all scripts below it. */
export function listMoves({ rounds }: Pick<Script, 'rounds'>): Move[] {
  return rounds
    .flat()
    .flatMap((move) => [move, ...(isCall(move) ? Object.values(move.scripts).flatMap(listMoves) : [])]);
}

export function findFirstCall({ rounds }: Script): Call {
  const call = rounds.flat().find(isCall);
  if (call === undefined) throw new Error('Expected a script with a call');
  return call;
}
