/**
 * The oracle: a completed task has done its work, once and in order. `wrongs.ts` finds missing and doubled work. It is
 * excused only if one of these has decided on it:
 *
 * - The program, with `onFailure: 'return'`, `remembers`, or a `max` that other calls have completed.
 * - A person, who has refused the call or has approved its repeat.
 * - A model, which has never made the call.
 */
import { findMember } from './cast';
import { listCounts } from './counts';
import type { Answer, Ledger, Played } from './ledger';
import { listDisorders } from './order';
import { type Outcome, findRelied, listHandoffChain, listPath, listSubtree, listWrites } from './outcome';
import { type Move, isCall, nameCallee } from './team';
import {
  type Wrong,
  countEffects,
  countRequired,
  isGoalReached,
  listConversation,
  listTried,
  listWrongs,
} from './wrongs';

export function checkWorld({ failure, ledger, team }: Outcome): string[] {
  // In a chat, the user decides what happens to unfinished work.
  return failure === undefined && team.host !== 'chat' ? listFlaws(ledger) : [];
}

/** Describes the flaws in the world of a completed task. */
export function listFlaws(ledger: Ledger): string[] {
  const relied = [...findRelied(ledger)].flatMap((receipt) => ledger.actors.get(receipt) ?? []);
  const wrongs = listWrongs(ledger).filter((wrong) => !isExcused(ledger, wrong));
  return [
    ...wrongs.map(({ actor, work, kind }) => `${actor.receipt}: ${work} is ${kind}`),
    ...relied.flatMap((actor) => listDisorders(ledger, actor).map((text) => `${actor.receipt}: ${text}`)),
  ];
}

/** Describes only the missing work of a completed task. */
export function listUnfinished(ledger: Ledger): string[] {
  return listWrongs(ledger)
    .filter((wrong) => wrong.kind === 'missing' && !isExcused(ledger, wrong))
    .map(({ actor, work }) => `${actor.receipt}: ${work} is missing`);
}

function isExcused(ledger: Ledger, { kind, actor, move }: Wrong): boolean {
  // A left-over mail belongs to a failure that the program tolerates, or was wanted and has only lost its reply.
  if (move === undefined) return true;
  if (kind === 'doubled') return isRepeatWanted(ledger, actor, move);
  return (
    isTolerated(actor, move) ||
    listCounts(ledger, actor).some(
      ({ name, max, done }) => name === nameCallee(move) && done.atMost >= max,
    ) ||
    listPath(actor).some(({ parent, call }) => parent && isMadeUpFor(ledger, parent, call)) ||
    isRefused(ledger, actor, move) ||
    isOmitted(ledger, actor, move)
  );
}

function isTolerated({ agent }: Played, move: Move): boolean {
  const { kind, delegates } = findMember(agent);
  return kind === 'model' && move.kind === 'call' && delegates?.[move.agent] === 'return';
}

/** Returns true if the unfinished work of a delegate does not count for its caller. */
function isMadeUpFor(ledger: Ledger, caller: Played, call: Move): boolean {
  return call.kind === 'call' && (isTolerated(caller, call) || isGoalReached(ledger, caller, call.id));
}

function listAnswers(ledger: Ledger, actor: Played, { id }: Move): Answer[] {
  const conversation = listConversation(ledger, actor);
  return ledger.answers.filter(({ call }) => call?.move.id === id && conversation.includes(call.actor));
}

/** A no also stops the later writes of the same answer. */
function isRefused(ledger: Ledger, actor: Played, move: Move): boolean {
  return actor.turns.some(({ moves }) =>
    moves
      .slice(0, moves.lastIndexOf(move) + 1)
      .some((one) => listAnswers(ledger, actor, one).some(({ answer }) => answer !== 'yes')),
  );
}

function isOmitted(ledger: Ledger, actor: Played, move: Move): boolean {
  // A model that is cut off after a write has not chosen to stop.
  if (!listTried(actor).includes(move)) return !hasWritten(ledger, actor);
  // The required delegate has answered before its first write.
  const delegates = [...ledger.actors.values()].filter((one) => one.parent === actor && one.call === move);
  return delegates.some((one) => one.ended === 'answered' && listTried(one).length === 0);
}

function hasWritten(ledger: Ledger, actor: Played): boolean {
  const { bookings, mails } = listWrites(ledger, actor);
  return bookings.length + mails.length > 0;
}

function isRepeatWanted(ledger: Ledger, actor: Played, move: Move): boolean {
  if (isCall(move) && findMember(actor.agent).remembers?.includes(move.agent)) return true;
  const isAllowed = ledger.answers.some(
    ({ isAlways, call }) =>
      isAlways &&
      call &&
      listConversation(ledger, actor).includes(call.actor) &&
      nameCallee(call.move) === nameCallee(move),
  );
  if (isAllowed) return true;
  const approved = listAnswers(ledger, actor, move).filter(({ answer }) => answer === 'yes').length;
  return countEffects(ledger, actor, move) <= Math.max(1, countRequired(actor, nameCallee(move))) + approved;
}

export function checkFaultless({ team, failure, ledger }: Outcome): string[] {
  if (!team.isFaultless) return [];
  const isApproval = ({ call }: Answer): boolean =>
    call !== undefined && findMember(call.actor.agent).approvals?.includes(nameCallee(call.move)) === true;
  return [
    ...[failure, ...ledger.listGiven('run').map((given) => given.failure)].flatMap((one) => one ?? []),
    ...ledger.answers.filter((one) => !isApproval(one)).map(({ step, text }) => `${step} asked: ${text}`),
    ...ledger.doubts.map(({ actor, text }) => `${actor.step} asked: ${text}`),
    ...(ledger.hasAskedAboutRace ? ['The task asked about a race'] : []),
    ...ledger.recoveryChecks.map(() => 'A model got a recovery check'),
  ];
}

/** Judges the models that `run` has called, because only `run` reports the text of a failure. */
export function checkNeedlessFailures({ ledger, team }: Outcome): string[] {
  // A delegate whose verdict does not count reports its work as unfinished.
  if (team.agrees) return [];
  return ledger.listGiven('run').flatMap(({ move, failure }) => {
    if (failure === undefined || !/A call of [\w ]+ did not complete/.test(failure)) return [];
    const last = [...ledger.actors.values()].findLast((one) => listHandoffChain(one)[0]?.move === move);
    if (last?.ended !== 'answered') return [];
    const [first = last] = listHandoffChain(last);
    const isUnfinished = listSubtree(ledger, first).some(
      ({ ended }) => ended !== undefined && ended !== 'answered',
    );
    return isUnfinished || listWrongs(ledger, last.receipt).length > 0
      ? []
      : `${last.receipt} failed: ${failure}`;
  });
}

/** The ledger sees all writes only of a model without delegates and without reused calls. */
export function checkLastingRefusals({ ledger: { answers } }: Outcome): string[] {
  return answers.flatMap(({ answer, call, afterWrites }, index) => {
    if (answer !== 'no' || call === undefined) return [];
    const { actor, move } = call;
    if (findMember(actor.agent).delegates || actor.replaces.length > 0) return [];
    const isAskedAgain = answers
      .slice(index + 1)
      .some(
        (one) => one.call?.actor === actor && one.call.move.id === move.id && one.afterWrites === afterWrites,
      );
    return isAskedAgain ? `${actor.receipt} asked again about ${move.id}` : [];
  });
}
