/**
 * Votes: several agents answer the same question, and a quorum of equal answers decides. The quorum counts
 * all voters. `activities/election/arbitrate.ts` decides a vote that misses it.
 */
import { canonicalJson, isRecord, jsonBytes, parseJson } from '../values/json';
import { CadreError } from '../errors/failures';
import { firstCharacters } from '../text/one-line';

/** Required share of equal answers: more than half, at least two thirds, or all. */
export const QUORUMS = ['majority', 'twoThirds', 'unanimous'] as const;
export type Quorum = (typeof QUORUMS)[number];

/** The vote of a plan's step. */
export interface Vote {
  /** Names of the agents that vote, 2 to 25. An agent that is listed twice votes twice. */
  readonly agents: readonly string[];
  /** The share of all voters whose agreement ends the vote. Default `majority`. */
  readonly quorum?: Quorum;
  /**
   * `true`: a vote that misses its quorum fails with VoteUndecided. `false`: the team's arbiter decides it, or without
   * one the most ballots. Default: true if you set `quorum` and the team has no arbiter. Only an arbiter decides a tie.
   */
  readonly requireQuorum?: boolean;
  /**
   * The valid answers, 2 to 25. Default: any answer is valid.
   *
   * A text may differ from a choice in case, padding, double quotes and a final period, if only one choice fits it.
   */
  readonly choices?: readonly unknown[];
  /**
   * Time limit in ms, from 1 ms to 30 days. At a limit that you set, the ballots cast so far decide, however few they
   * are. Default: the longest `startToClose` of the voters, and at least a minute.
   */
  readonly timeLimit?: number;
}

const VOTERS_MINIMUM = 2;
const VOTERS_MAXIMUM = 25;
/** The shortest default time limit, in ms. */
export const VOTE_TIME_LIMIT = 60_000;
const CHOICE_MAXIMUM_BYTES = 1024;
const REASON_MAXIMUM_LENGTH = 500;

/** Result of a voter's activity. */
export interface Ballot {
  readonly choice: unknown;
  readonly reason?: string;
  /**
   * @internal The choice without its padding and its final period, if it has any. The ballot records it, so that
   * votes of earlier releases keep their tally.
   */
  readonly countsAs?: string;
}

/** A ballot with its voter. */
export interface CastBallot extends Ballot {
  /** Position of the voter in {@link Vote.agents}, from 1. */
  readonly voter: number;
  readonly agent: string;
}

/** An answer and the number of its ballots. */
export interface Tally {
  readonly choice: unknown;
  readonly ballots: number;
}

/** Why the leader had to decide the vote. */
export type Undecided = 'tie' | 'noQuorum' | 'noBallots' | 'timeLimit';

/** The output of a vote step. */
export interface VoteOutcome {
  readonly choice: unknown;
  /** `leader`: there was no quorum, so the leader decided. */
  readonly by: 'quorum' | 'leader';
  /** The leader's term at the decision. A value from a lower term never overwrites it. */
  readonly term: number;
  readonly tally: readonly Tally[];
  /** Number of all voters, including those that did not answer. */
  readonly voters: number;
  /** The leader's reason. */
  readonly reason?: string;
}

/**
 * Returns an agent's output as a ballot: `{ choice, reason? }`, or any other value as the choice itself.
 * Throws AgentOutputInvalid if the choice is larger than 1 KiB or is not one of `choices`.
 */
export function ballotOf(output: unknown, choices: readonly unknown[] | undefined): Ballot {
  const named = isRecord(output) && 'choice' in output;
  const choice: unknown = (named ? output['choice'] : output) ?? null;
  const reason = named ? output['reason'] : undefined;
  const bytes = jsonBytes(choice);
  if (bytes > CHOICE_MAXIMUM_BYTES) {
    throw new CadreError(
      'AgentOutputInvalid',
      `Expected a choice of at most ${CHOICE_MAXIMUM_BYTES} bytes, got ${bytes}: vote for an id or a hash`,
    );
  }
  const because =
    typeof reason === 'string' ? { reason: firstCharacters(reason, REASON_MAXIMUM_LENGTH) } : {};
  if (choices !== undefined) return { choice: matchChoice(choice, choices), ...because };
  const isPlain = typeof choice !== 'string' || trimChoice(choice) === choice;
  return isPlain ? { choice, ...because } : { choice, ...because, countsAs: trimChoice(choice) };
}

/**
 * Returns the listed choice that `given` means. A text may differ in case, padding, quotes and a final period, if only
 * one choice fits it. Throws AgentOutputInvalid.
 */
function matchChoice(given: unknown, choices: readonly unknown[]): unknown {
  if (choices.some((one) => sameChoice(one, given))) return given;
  const fitting = typeof given === 'string' ? choices.filter((one) => fitsLoosely(given, one)) : [];
  if (new Set(fitting.map((one) => canonicalJson(one))).size === 1) return fitting[0];
  throw new CadreError(
    'AgentOutputInvalid',
    `Expected one of ${JSON.stringify(choices).slice(0, 200)} as the choice, got ${JSON.stringify(given).slice(0, 80)}`,
  );
}

/** A model that answers in plain text writes a number, a boolean or an object as JSON. */
function fitsLoosely(text: string, choice: unknown): boolean {
  const plain = trimChoice(trimChoice(text).replace(/^"(.*)"$/s, '$1'));
  if (typeof choice === 'string') return plain.toLowerCase() === trimChoice(choice).toLowerCase();
  const parsed = parseJson(plain);
  return parsed !== undefined && sameChoice(parsed, choice);
}

/** Removes padding, and a period that ends a word or a number. Paths such as `..` and `src/.` stay. */
function trimChoice(text: string): string {
  return text.trim().replace(/(?<=[\p{L}\p{M}\p{N}")])\.$/u, '');
}

/** Returns the number of equal ballots that a decision needs. */
export function ballotsNeeded(quorum: Quorum, voters: number): number {
  if (quorum === 'unanimous') return voters;
  return quorum === 'majority' ? Math.floor(voters / 2) + 1 : Math.ceil((2 * voters) / 3);
}

/**
 * Returns the answers, most ballots first. If two answers have the same number, the one with the earliest
 * voter comes first.
 */
export function tallyOf(ballots: readonly CastBallot[]): Tally[] {
  const counts = new Map<string, Tally>();
  for (const { choice, countsAs } of [...ballots].sort((a, b) => a.voter - b.voter)) {
    const key = canonicalJson(countsAs ?? choice);
    const before = counts.get(key) ?? { choice, ballots: 0 };
    // The tally has a spelling that a voter has used: the plain one if there is one, otherwise the first.
    counts.set(key, { choice: countsAs === undefined ? choice : before.choice, ballots: before.ballots + 1 });
  }
  return [...counts.values()].sort((a, b) => b.ballots - a.ballots);
}

/** Returns true if the most ballots cannot decide a vote that misses its quorum. */
export function requiresQuorum({ quorum, requireQuorum }: Pick<Vote, 'quorum' | 'requireQuorum'>): boolean {
  return requireQuorum ?? quorum !== undefined;
}

export type Verdict =
  | { readonly kind: 'open' }
  | { readonly kind: 'decided'; readonly choice: unknown }
  | { readonly kind: 'undecided'; readonly why: Exclude<Undecided, 'timeLimit'> };

/** Returns the result of a vote. `spoiled` is the number of voters that gave no valid answer. */
export function verdictOf(vote: Vote, ballots: readonly CastBallot[], spoiled: number): Verdict {
  const voters = vote.agents.length;
  const [first, second] = tallyOf(ballots);
  if (first !== undefined && first.ballots >= ballotsNeeded(vote.quorum ?? 'majority', voters)) {
    return { kind: 'decided', choice: first.choice };
  }
  if (ballots.length + spoiled < voters) return { kind: 'open' };
  if (first === undefined) return { kind: 'undecided', why: 'noBallots' };
  return { kind: 'undecided', why: second?.ballots === first.ballots ? 'tie' : 'noQuorum' };
}

/** Returns the step of a voter's ballot in envelopes and keys. */
export function ballotStep(step: string, voter: number): string {
  return `${step}/${voter}`;
}

/** Returns the parts of a {@link ballotStep}, or undefined for any other step. */
export function readBallotStep(step: string): { step: string; voter: number } | undefined {
  const match = /^([^/]+)\/([1-9]\d?)$/.exec(step);
  return match?.[1] === undefined ? undefined : { step: match[1], voter: Number(match[2]) };
}

/** Returns the summary of a vote's timer. The Web UI shows it, and the log identifies the timer by it. */
export function voteTimer(step: string): string {
  return `vote ${step}: time limit`;
}

/** Returns the step of a {@link voteTimer}, or undefined for any other timer. */
export function voteOfTimer(summary: string): string | undefined {
  return /^vote (.+): time limit$/.exec(summary)?.[1];
}

function sameChoice(a: unknown, b: unknown): boolean {
  return canonicalJson(a) === canonicalJson(b);
}

/** Returns all problems of `vote` as a list of `[field, expected]`. */
export function voteProblems(vote: unknown): [field: string, expected: string][] {
  if (!isRecord(vote))
    return [['vote', 'an object { agents, quorum?, requireQuorum?, choices?, timeLimit? }']];
  const { agents, quorum, requireQuorum, choices, timeLimit, ...rest } = vote;
  const problems: [string, string][] = [];
  if (!isListOf(agents, VOTERS_MINIMUM, VOTERS_MAXIMUM) || agents.some((name) => typeof name !== 'string')) {
    problems.push(['vote.agents', `a list of ${VOTERS_MINIMUM} to ${VOTERS_MAXIMUM} agents' names`]);
  }
  if (quorum !== undefined && !QUORUMS.some((one) => one === quorum)) {
    problems.push(['vote.quorum', `one of ${QUORUMS.join(', ')}`]);
  }
  if (requireQuorum !== undefined && typeof requireQuorum !== 'boolean') {
    problems.push(['vote.requireQuorum', 'true or false']);
  }
  if (
    choices !== undefined &&
    (!isListOf(choices, 2, VOTERS_MAXIMUM) || choices.some((one) => jsonBytes(one) > CHOICE_MAXIMUM_BYTES))
  ) {
    problems.push(['vote.choices', `a list of 2 to ${VOTERS_MAXIMUM} values of at most 1 KiB`]);
  }
  if (
    timeLimit !== undefined &&
    !(typeof timeLimit === 'number' && timeLimit >= 1 && timeLimit <= TIME_LIMIT_MAXIMUM)
  ) {
    problems.push(['vote.timeLimit', 'milliseconds, from 1 to 30 days']);
  }
  for (const field of Object.keys(rest)) {
    problems.push([
      `vote.${field}`,
      'left out (the fields of a vote are agents, quorum, requireQuorum, choices, timeLimit)',
    ]);
  }
  return problems;
}

const TIME_LIMIT_MAXIMUM = 30 * 24 * 60 * 60 * 1000;

function isListOf(value: unknown, minimum: number, maximum: number): value is unknown[] {
  return Array.isArray(value) && value.length >= minimum && value.length <= maximum;
}
