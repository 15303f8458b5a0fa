/** The texts about unfinished work: the failure of the step, and the requests with which an answer goes back. */
import { CUT_OFFS } from '../../core/delegation/report-line';
import type { CutOff } from '../../core/delegation/work-report';
import { CadreError } from '../../core/errors/failures';
import { adviseRead } from '../../core/text/advise-read';
import { countOf } from '../../core/text/count-of';
import { oneLine } from '../../core/text/one-line';
import type { EndedCall } from '../../storage/transcript/ended-call';
import { CALLS_TO_FINISH } from '../loop/last-call';
import type { UnfinishedWork } from '../loop/agent-part';
import type { CallRights } from '../tools/call-rights';
import { showCall, withoutEqual } from './recovery-check';

/** The reasons why the work behind an answer is unfinished. At least one is present. */
export interface Shortfall {
  readonly open: readonly (EndedCall & { readonly rights?: CallRights })[];
  /** The calls that have completed after the first open write. */
  readonly completed: readonly EndedCall[];
  readonly cutOff: CutOff | undefined;
  /** The paths of the files with conflict markers. */
  readonly conflicts: readonly string[];
}

const ANSWER_LENGTH = 500;
const PATHS_LENGTH = 500;
const CALLS_IN_FAILURE = 3;
const CALLS_IN_REQUEST = 20;

export function makeIncompleteError({ open, cutOff, conflicts }: Shortfall, answer: string): CadreError {
  const calls = withoutEqual(open.map(showCall));
  const more = calls.length - CALLS_IN_FAILURE;
  const unmarked = new Set(open.flatMap(({ name, rights }) => (rights?.mayBeRead ? (name ?? []) : [])));
  const sentences = [
    ...calls
      .slice(0, CALLS_IN_FAILURE)
      .map(({ name, result }) => `A call of ${name} did not complete: ${result.replace(/\.$/, '')}`),
    more > 0 && `${countOf(more, 'more call')} did not complete`,
    ...[...unmarked].slice(0, CALLS_IN_FAILURE).map((name) => adviseRead(name)),
    cutOff && `The model ${CUT_OFFS[cutOff]} after a write`,
    conflicts.length > 0 && `These files have conflict markers: ${listPaths(conflicts)}`,
    answer.trim() === '' ? 'The model gave no answer' : `The answer was: ${oneLine(answer, ANSWER_LENGTH)}`,
  ];
  return new CadreError('WorkIncomplete', sentences.filter(Boolean).join('. '));
}

/** The request quotes no error, because the model would read that untrusted text as Cadre's. */
export function describeUnfinished(shortfall: Shortfall, answer: string): UnfinishedWork {
  const { open, cutOff, conflicts } = shortfall;
  const problems = [
    open.length > 0 && `these calls did not complete: ${listCalls(open)}`,
    cutOff && 'you had to answer before your work was done',
    conflicts.length > 0 && `these files have conflict markers: ${listPaths(conflicts)}`,
  ];
  return {
    kind: 'openWork',
    problem: problems.filter(Boolean).join(', and '),
    remedy: 'Finish this work without repeating completed calls, and then answer.',
    steps: CALLS_TO_FINISH,
    failure: makeIncompleteError(shortfall, answer),
  };
}

export function describeSkipped(skipped: readonly EndedCall[]): UnfinishedWork {
  return {
    kind: 'openWork',
    problem: `these calls did not run, because an earlier call had failed: ${listCalls(skipped)}`,
    remedy: 'Make those that are still right and needed, without repeating completed calls, and then answer.',
    steps: CALLS_TO_FINISH,
    hasOwnLimit: true,
  };
}

/** Returns the request after a person has sent the answer back. */
export function describeContinued(unfinished: UnfinishedWork, note: string): UnfinishedWork {
  const { failure: _failure, remedy, ...work } = unfinished;
  const ofPerson = note === '' ? '' : ` A person who has checked your work writes: ${note}`;
  return { ...work, remedy: remedy + ofPerson, hasOwnLimit: true };
}

function listCalls(calls: readonly EndedCall[]): string {
  const shown = withoutEqual(calls.map(showCall)).slice(0, CALLS_IN_REQUEST);
  return shown.map(({ name, input }) => `${name} ${input}`).join(', ');
}

function listPaths(paths: readonly string[]): string {
  return oneLine(paths.join(', '), PATHS_LENGTH);
}
