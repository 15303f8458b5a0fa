/** The facts of a completed step from which its warnings follow. Histories and transcripts store them, so only add fields. */
import type { TaskWarning } from '../task/task-warning';
import { adviseRead } from '../text/advise-read';
import { countOf } from '../text/count-of';
import { CUT_OFFS } from './report-line';
import type { CutOff } from './work-report';

/**
 * `name`: the declared name of a tool or an agent. It is absent for an undeclared tool. `mayBeRead`: the warning advises
 * `effect: 'read'` for that tool.
 */
export type Doubt =
  | { readonly kind: 'cutOff'; readonly reason: CutOff }
  | { readonly kind: 'silent' | 'droppedCall' }
  | { readonly kind: 'handoffCircle'; readonly name: string }
  /** `isStopped`: a person has stopped the call after its start. */
  | {
      readonly kind: 'failedCall' | 'refusedCall';
      readonly name?: string;
      readonly mayBeRead?: true;
      readonly isStopped?: true;
    }
  /** `isLacking`: the agent has replaced one that had to call `name`, and cannot call it. */
  | { readonly kind: 'missingWork'; readonly name: string; readonly isLacking?: true }
  /** `isReplaced`: the work is that of a replaced agent. */
  | {
      readonly kind: 'uncertainWrite';
      readonly name: string;
      readonly isReplaced?: true;
      readonly mayBeRead?: true;
    }
  | { readonly kind: 'repeatedWrite'; readonly name: string; readonly times: number }
  | { readonly kind: 'warnedRows'; readonly rows: number };

/** Each step of a task can have doubts in its state, so they must be few. */
const DOUBTS_MAXIMUM = 10;
export const WARNINGS_MAXIMUM = 20;

/** Returns the distinct doubts that fit into a step's outcome. */
export function limitDoubts(doubts: readonly Doubt[]): Doubt[] {
  return limitByKind(withoutEqual(doubts), DOUBTS_MAXIMUM);
}

export function withoutEqual(doubts: readonly Doubt[]): Doubt[] {
  return [...new Map(doubts.map((doubt) => [JSON.stringify(doubt), doubt])).values()];
}

/** Returns at most `maximum` of `all`, in their order. The first of each kind stays, so that a program can rely on `kind`. */
export function limitByKind<One extends { readonly kind: string }>(
  all: readonly One[],
  maximum: number,
): One[] {
  const firsts = new Map(all.toReversed().map((one) => [one.kind, one]));
  const kept = new Set(firsts.values());
  for (const one of all) if (kept.size < maximum) kept.add(one);
  return all.filter((one) => kept.has(one));
}

export function toWarning(step: string, agent: string, doubt: Doubt): TaskWarning {
  const advice = 'mayBeRead' in doubt && doubt.name !== undefined ? `. ${adviseRead(doubt.name)}` : '';
  return { step, agent, kind: doubt.kind, message: `${agent} ${describeDoubt(doubt)}${advice}` };
}

function describeDoubt(doubt: Doubt): string {
  switch (doubt.kind) {
    case 'cutOff':
      return CUT_OFFS[doubt.reason];
    case 'silent':
      return 'gave no answer after a write';
    case 'droppedCall':
      return 'ended with commentary, or with a tool call as text, which did not run';
    case 'handoffCircle':
      return `could not hand off to ${doubt.name} again, because the agents only passed the request around`;
    case 'failedCall':
      return `had a call of ${doubt.name ?? 'an unknown tool'} that failed and never completed`;
    case 'refusedCall':
      return `had a call of ${doubt.name ?? 'an unknown tool'} that ${doubt.isStopped ? 'a person stopped' : 'was refused and never completed'}`;
    case 'missingWork':
      return doubt.isLacking
        ? `has replaced an agent that had to call ${doubt.name}, and cannot call it`
        : `had to call ${doubt.name}, which began no write`;
    case 'uncertainWrite':
      return doubt.isReplaced
        ? `took the step over after work of ${doubt.name} that may have had an effect, which nothing undoes`
        : `had a failed call of ${doubt.name} that may have had an effect, which nothing undoes`;
    case 'repeatedWrite':
      return `repeated a call of ${doubt.name}, which ran ${doubt.times} times with the same input`;
    case 'warnedRows':
      return `has warnings in ${countOf(doubt.rows, 'row')}`;
    default:
      return 'did not end cleanly';
  }
}
