/** Asks a person about work that the records cannot judge. A step may be waiting for this question, so its texts must not change. */
import type { Answer } from '../../activities/questions/ask';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { oneLine } from '../../core/text/one-line';
import type { Conversing } from '../loop/transcript';
import type { Shortfall } from './describe-unfinished';
import { listShownCalls, showCall } from './recovery-check';
import type { ShownCall } from './recovery-question';

/** The reason why a person decides. */
export type WorkDoubt = keyof typeof DOUBTS;

export interface CheckedAnswer {
  readonly answer: string;
  /** False if the conversation has ended with a handoff. */
  readonly canContinue: boolean;
  /** Present if `calls`, `check` or another rule has rejected the answer. */
  readonly problem?: string;
}

export interface WorkDecision {
  readonly choice: 'keep' | 'continue';
  readonly note: string;
}

const DOUBTS = {
  unanswered: 'A write got no answer, so it may have happened.',
  reported: 'The result of a write only says that it has failed.',
  delegate: "A delegate's records do not show whether its work is complete.",
  unreliable: 'Later calls may have made up for a failed write, but the model cannot judge that reliably.',
  untrusted: 'Only untrusted text shows that a failed write is no longer needed.',
} as const;

const NAME = 'unfinished-work';
const CALLS_MAXIMUM = 20;
const NAMES_LENGTH = 300;
const ANSWER_LENGTH = 2000;

/** Returns undefined if the agent cannot ask. Throws WorkRejected after the answer `undo`. */
export async function askAboutWork(
  { context, transcript, tools }: Conversing<unknown>,
  shortfall: Shortfall,
  doubt: WorkDoubt,
  { answer, canContinue, problem }: CheckedAnswer,
): Promise<WorkDecision | undefined> {
  const { open, completed } = listShownCalls(shortfall);
  const names = listNames(open);
  // Only a call that has run as a step with an undo has no key.
  const undone = shortfall.open.filter(({ outcome }) => outcome.kind === 'unanswered' && !outcome.key);
  const sentences = [
    `Is the work of ${tools.agent} complete? Calls of ${names} did not complete.`,
    DOUBTS[doubt],
    undone.length > 0 &&
      `The compensation of ${listNames(undone.map(showCall))} takes such a call back, also if you keep the work.`,
    problem && `The answer has also failed a rule: ${oneLine(problem, NAMES_LENGTH)}.`,
    shortfall.cutOff && 'A limit has also cut the agent off.',
    shortfall.conflicts.length > 0 && 'Its workspace also has conflict markers.',
    'Answer "keep" to accept the work as it is,',
    canContinue && '"continue" to send the answer back to the model with your note,',
    'or "undo" to fail the step and undo the task.',
  ];
  // An earlier answer must not settle the doubt that follows `continue` or a person's retry.
  const earlier = (transcript.state.continuedByPerson ?? 0) + context.resolutions;
  let given: Answer;
  try {
    given = await context.ask({
      name: earlier === 0 ? NAME : `${NAME}-${earlier + 1}`,
      question: sentences.filter(Boolean).join(' '),
      options: canContinue ? ['keep', 'continue', 'undo'] : ['keep', 'undo'],
      about: {
        open: open.slice(0, CALLS_MAXIMUM).map(toAbout),
        ...(open.length > CALLS_MAXIMUM && { moreOpen: open.length - CALLS_MAXIMUM }),
        later: completed.map(toAbout),
        answer: oneLine(answer, ANSWER_LENGTH),
      },
    });
  } catch (error) {
    // An agent that leads, votes or undoes cannot wait for a person.
    if (isCadreError(error) && error.type === 'QuestionInvalid') return undefined;
    throw error;
  }
  const { answer: choice, by, note } = given;
  if (choice === 'continue') return { choice, note };
  const reason = `although calls of ${names} did not complete`;
  if (choice === 'keep') {
    context.decide({
      type: 'workKept',
      rationale: `A person kept the work, ${reason}`,
      evidence: { by, note },
    });
    return { choice, note };
  }
  const message = `A person chose to undo the work, because calls of ${names} did not complete`;
  throw new CadreError('WorkRejected', note === '' ? message : `${message}: ${oneLine(note, ANSWER_LENGTH)}`);
}

function listNames(calls: readonly ShownCall[]): string {
  return oneLine([...new Set(calls.map(({ name }) => name))].join(', '), NAMES_LENGTH);
}

function toAbout({ name, input, result }: ShownCall): object {
  return { tool: name, input, result };
}
