/** The situations that give the rules something to judge. Each is read from the records, and not from the scripts alone. */
import { type Post, type Read, listDeliveries } from './board-log';
import { followsNote, hasNote, hasTrustedInput, isDue, isGivenUp, listLater } from './board-rules';
import { findRefusals, hasFailed, isBlocked } from './call-rules';
import { MAX_STEPS, findMember } from './cast';
import { isUnreachable, listCounts } from './counts';
import { listEarlierCalls } from './delegate-rules';
import type { Doubt, Ledger, Played } from './ledger';
import {
  type Outcome,
  findConfirmedMail,
  findReceipt,
  findRelied,
  isRepeat,
  listHandoffChain,
  listPath,
} from './outcome';
import { listForkRepeats } from './repeat-rules';
import { isRacer, listMoves, nameCallee } from './team';
import { listRivals, splitPaths } from './undo-rules';
import { judgeRun } from './warning-rules';
import { type Wrong, listIdleDelegates, listTried, listWrongs } from './wrongs';

type Situation = (outcome: Outcome) => boolean;

function anyActor(holds: (actor: Played, ledger: Ledger) => boolean): Situation {
  return ({ ledger }) => [...ledger.actors.values()].some((actor) => holds(actor, ledger));
}

function anyReplaced(holds: (replaced: Played, ledger: Ledger) => boolean): Situation {
  return anyActor(({ replaces }, ledger) => replaces.some((one) => holds(one, ledger)));
}

function ifCompleted(situation: Situation): Situation {
  return (outcome) => outcome.failure === undefined && situation(outcome);
}

function hasDelegated(actor: Played, ledger: Ledger): boolean {
  return [...ledger.actors.values()].some(({ parent }) => parent === actor);
}

function isCalledByModel({ parent, call }: Played): boolean {
  return parent !== undefined && findMember(parent.agent).kind === 'model' && call.kind === 'call';
}

function anyRuled(holds: (actor: Played, ledger: Ledger) => boolean): Situation {
  return anyActor((actor, ledger) => listCounts(ledger, actor).length > 0 && holds(actor, ledger));
}

function hasBlockedCall({ receipt }: Played, ledger: Ledger): boolean {
  return ledger.listGiven(receipt).some(isBlocked);
}

function hasCorrected({ turns, receipt }: Played, ledger: Ledger): boolean {
  return turns.some(({ isSentBack }) => isSentBack) && findRelied(ledger).has(receipt);
}

/** `holds` gets the paths to a discarded booking and to a later one that is kept, without their common actors. */
function anySecondTry(holds: (failed: Played[], kept: Played[]) => boolean): Situation {
  return ifCompleted(({ ledger }) => {
    const relied = findRelied(ledger);
    return listRivals(ledger)
      .filter(([first, second]) => !relied.has(first.by) && relied.has(second.by))
      .some((rivals) => holds(...splitPaths(rivals)));
  });
}

function anyWrong(kind: Wrong['kind']): Situation {
  return ifCompleted(({ ledger }) => listWrongs(ledger).some((wrong) => wrong.kind === kind));
}

function anyDoubt(answer: Doubt['answer']): Situation {
  return ({ ledger }) => ledger.doubts.some((doubt) => doubt.answer === answer);
}

function hasIntendedRepeat(actor: Played): boolean {
  const [first, second] = listTried(actor);
  return actor.agent === 'booker' && first?.kind === 'book' && first.id === second?.id;
}

/** `holds` gets each confirmed note with each read of code. A prompt would depend on the board's time limit. */
function anyRead(holds: (post: Post, read: Read, ledger: Ledger) => boolean): Situation {
  return ({ ledger }) =>
    ledger.board.posts.some(
      (post) => post.confirmed !== undefined && ledger.board.reads.some((read) => holds(post, read, ledger)),
    );
}

export const SITUATIONS: Readonly<Record<string, Situation>> = {
  'completed task with kept and cancelled bookings': ifCompleted(
    ({ ledger }) => ledger.cancelled.size > 0 && ledger.listOpenBookings().length > 0,
  ),
  'second try of a replacement': anySecondTry(
    ([failed], [kept]) => failed !== undefined && failed.step === kept?.step,
  ),
  'second try of `run`': anySecondTry(
    ([failed], [kept]) => failed !== undefined && !failed.parent && failed.step !== kept?.step,
  ),
  'second try of a lead': anySecondTry(
    ([failed], [kept]) => failed !== undefined && isCalledByModel(failed) && failed.step !== kept?.step,
  ),
  'second try of a tool': anySecondTry((failed, kept) => failed.length + kept.length === 0),
  'second try in place of a reusable call': anySecondTry(
    ([failed, delegate], [kept]) => failed?.step === kept?.step && delegate?.ended === 'answered',
  ),
  'second try after six handoffs': anySecondTry((failed) =>
    failed.some((actor) => listHandoffChain(actor).length > 6),
  ),
  'second try that waits for a late undo': anySecondTry(
    (failed) => failed.at(-1)?.script.undoIsRetried === 'soon',
  ),
  'booking after the release of a late undo': ({ ledger: { changes } }) =>
    changes.some(({ type }, index) => type === 'undo failed' && changes[index + 1]?.type === 'booked'),
  'undone loser of a race': ifCompleted(
    anyActor(
      ({ call, receipt }, ledger) =>
        call.races === true &&
        !ledger.awaited.has(call.id) &&
        ledger.bookings.some(({ owner, key }) => owner === receipt && ledger.cancelled.has(key)),
    ),
  ),
  'race whose losers are ignored': ifCompleted(anyActor(({ call }) => call.losers === 'ignored')),
  'race whose losers are aborted': ifCompleted(anyActor(({ call }) => call.losers === 'aborted')),
  'call that a person has stopped': ({ ledger }) =>
    ledger.listGiven('run').some(({ failure }) => failure?.includes('A person stopped this call')),
  'reworded call that a person has accepted': ({ ledger }) => ledger.hasAccepted,
  'failed delegate whose replacement needs an approval': anyActor(
    ({ agent, ended }) => agent === 'junior' && ended === 'failed',
  ),
  'approved delegate': anyActor(({ isApproved }) => isApproved),
  'remembered and forgotten calls': anyActor((actor, ledger) => {
    const endings = listEarlierCalls(ledger, actor).map(({ ended }) => ended);
    return endings.includes('answered') && endings.includes('failed');
  }),
  'failed task with bookings': ({ failure, ledger }) => failure !== undefined && ledger.bookings.length > 0,
  'replacement after a booking': ifCompleted(
    anyReplaced(({ receipt }, { bookings }) => bookings.some(({ by }) => by === receipt)),
  ),
  'replacement after a mail': anyReplaced(({ receipt }, { mails }) => mails.some(({ by }) => by === receipt)),
  'replaced supervisor': ifCompleted(anyReplaced(hasDelegated)),
  'fallback of a supervisor': anyReplaced((one, ledger) => one.agent === 'lead' && hasDelegated(one, ledger)),
  'second replacement': anyActor(({ replaces }) => replaces.length > 1),
  'reused mail': anyActor(({ receipt }, ledger) =>
    ledger.listGiven(receipt).some((given) => {
      const mail = findConfirmedMail(ledger, given);
      return mail !== undefined && mail.by !== receipt;
    }),
  ),
  'reused delegate': anyActor((actor, ledger) =>
    ledger.listGiven(actor.receipt).some((given) => {
      const caller = ledger.actors.get(findReceipt(ledger, actor.receipt, given) ?? '')?.parent;
      return caller !== undefined && actor.replaces.includes(caller);
    }),
  ),
  'booking of a reused delegate': ifCompleted(({ ledger }) => {
    const relied = findRelied(ledger);
    const actors = [...ledger.actors.values()].filter(({ receipt }) => relied.has(receipt));
    const reused = actors.filter(({ parent }) => parent !== undefined && !relied.has(parent.receipt));
    return reused.some(({ receipt }) =>
      ledger.bookings.some(({ by }) => findRelied(ledger, receipt).has(by)),
    );
  }),
  'approved repeat': ({ ledger }) =>
    ledger.mails.some((mail) => ledger.mails.some((earlier) => isRepeat(ledger, earlier, mail))),
  'refused repeat': ({ ledger }) =>
    ledger.answers.some(
      ({ answer, call }) => answer === 'no' && !(call && findMember(call.actor.agent).approvals),
    ),
  'replacement whose output does not fit': anyActor(
    ({ replaces, script }) => replaces.length > 0 && script.ending === 'misfits',
  ),
  'cut-off delegate': anyActor((actor) => actor.ended === 'cut off' && isCalledByModel(actor)),
  'silent delegate': anyActor((actor) => actor.ended === 'silent' && isCalledByModel(actor)),
  'success claimed after a failed write': anyActor(
    (actor, ledger) =>
      actor.ended === 'answered' &&
      isCalledByModel(actor) &&
      ledger.listGiven(actor.receipt).some(({ text }) => text?.includes('reply was lost')),
  ),
  'misspelt tool': anyActor(({ receipt }, ledger) =>
    ledger.listGiven(receipt).some(({ called }) => called === 'mial'),
  ),
  'delegates two levels deep': anyActor((actor) => listPath(actor).length > 2),
  handoff: anyActor(({ call }) => call.kind === 'handoff'),
  'handoff back': anyActor(({ call, agent }) => call.kind === 'handoff' && agent === 'desk'),
  vote: ({ ledger }) => ledger.listGiven('run').some(({ called }) => called === 'vote'),
  'saved and discarded notes': ifCompleted(({ ledger }) => {
    const relied = findRelied(ledger);
    return new Set(ledger.notes.map(({ by }) => relied.has(by))).size === 2;
  }),
  'concurrent values': ({ saved }) => saved.register.length > 1,
  'read after a note that counts': anyRead(
    (post, read, ledger) => findRelied(ledger).has(post.by) && isDue(ledger, post, read),
  ),
  'read after a withdrawal': anyRead((post, read, ledger) => isGivenUp(ledger, post, read)),
  'read of the note of a tool': anyRead((post, read) => post.move !== undefined && hasNote(read, post)),
  'read of the note of a model': anyRead(
    (post, read) => post.place.startsWith('turn') && hasNote(read, post),
  ),
  'read of the note of a reused call': anyRead(
    (post, read, ledger) =>
      read.owner === 'run' &&
      hasNote(read, post) &&
      listPath(ledger.actors.get(post.owner)).some((actor) => listLater(ledger, actor).length > 0),
  ),
  'repeated read': ({ ledger: { board } }) =>
    board.reads.some((read) =>
      board.reads.some((one) => one !== read && one.isRecorded && one.began === read.began),
    ),
  'model that learns of a withdrawal': ({ ledger }) =>
    ledger.prompts.some((prompt) => listDeliveries(prompt).some(({ isWithdrawal }) => isWithdrawal)),
  'mail that only a note makes ask': ({ ledger }) =>
    ledger.mails.some(
      ({ by, id }) => by.startsWith('(scout@') && hasTrustedInput(ledger, by) && followsNote(ledger, by, id),
    ),
  'budget reached': ({ failure }) => failure?.startsWith('BudgetReached') === true,
  'corrected early answer': ifCompleted(anyRuled(hasCorrected)),
  'corrected answer of an agent with `check`': ifCompleted(
    anyRuled((actor, ledger) => actor.agent === 'auditor' && hasCorrected(actor, ledger)),
  ),
  'corrected answer under an inherited rule': ifCompleted(
    anyRuled((actor, ledger) => !findMember(actor.agent).calls && hasCorrected(actor, ledger)),
  ),
  'failure after early answers': anyRuled(
    (actor, ledger) => actor.ended === 'answered' && hasFailed(ledger, actor),
  ),
  'unmet `min` at the step limit': anyRuled(
    ({ turns }) => turns.length >= MAX_STEPS - 1 && turns.at(-1)?.isComplete === false,
  ),
  'unreachable `min`': anyRuled((actor, ledger) => listCounts(ledger, actor).some(isUnreachable)),
  'parallel calls beyond `max`': anyRuled((actor, ledger) =>
    listCounts(ledger, actor).some(({ name, max }) =>
      actor.turns.some(({ moves }) => moves.filter((move) => nameCallee(move) === name).length > max),
    ),
  ),
  'blocked call of a replacement': anyRuled(
    (actor, ledger) => actor.replaces.length > 0 && hasBlockedCall(actor, ledger),
  ),
  'blocked call after a handoff back': anyRuled(
    (actor, ledger) => actor.parent?.parent?.agent === actor.agent && hasBlockedCall(actor, ledger),
  ),
  'early handoff': anyRuled(({ turns }) =>
    turns.some(
      ({ moves, isComplete }) => isComplete === false && moves.some(({ kind }) => kind === 'handoff'),
    ),
  ),
  'refused required tool': ({ ledger }) => findRefusals(ledger).some(({ move }) => move.kind !== 'call'),
  'refused required delegate': ({ ledger }) => findRefusals(ledger).some(({ move }) => move.kind === 'call'),
  'cut-off required delegate': anyActor(
    ({ ended, parent, call }) =>
      ended === 'cut off' && call.agent === 'clerk' && parent?.call.agent === 'planner',
  ),
  'delegate without a write': anyActor(({ receipt }, ledger) =>
    ledger.listGiven(receipt).some(({ text }) => text?.includes('began no write')),
  ),
  'required delegate without a write': ifCompleted(
    anyActor((actor, ledger) => listIdleDelegates(ledger, actor).length > 0),
  ),
  'repeat that `min` asks for': ifCompleted(anyActor(hasIntendedRepeat)),
  'completed task with missing work': anyWrong('missing'),
  'completed task with doubled work': anyWrong('doubled'),
  'completed task with an effect of failed work': anyWrong('left over'),
  'reworded retry of a mail that has timed out': ({ ledger }) =>
    ledger.answers.some(({ call }) =>
      ledger.mails.some(
        ({ id, failsWith }) =>
          failsWith === 'timeout' && call?.move.kind === 'mail' && call.move.replaces === id,
      ),
    ),
  'reworded call of a delegate': anyActor(({ call }) => call.isReworded === true),
  'reported failure': ({ ledger }) => ledger.writes.some(({ failsWith }) => failsWith === 'result'),
  'work that a person keeps': anyDoubt('keep'),
  'work that a person sends back': anyDoubt('continue'),
  'work that a person undoes': anyDoubt('undo'),
  'model that fails a control': ({ team, ledger }) => team.agrees === true && ledger.controls > 0,
  'answer `always`': ({ ledger }) => ledger.answers.some(({ isAlways }) => isAlways),
  'read with a tool that also writes': anyActor(
    ({ agent, turns }) =>
      findMember(agent).looksByMail === true && turns.some(({ moves }) => moves[0]?.kind === 'look'),
  ),
  'approved repeat in a fork of an open task': (outcome) =>
    outcome.team.fork === 'open' && listForkRepeats(outcome).length > 0,
  'approved repeat in a fork of an ended task': (outcome) =>
    outcome.team.fork !== 'open' && listForkRepeats(outcome).length > 0,
  'race without a fault': ({ team }) => team.isFaultless === true && listMoves(team.script).some(isRacer),
  'right world after a fault': (outcome) => judgeRun(outcome) === 'recovered',
  'run without a fault': (outcome) => judgeRun(outcome) === 'faultless',
};
