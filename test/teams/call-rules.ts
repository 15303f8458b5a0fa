/** The rules on `calls` and `check`. `rules.ts` lists them. */
import { MAX_STEPS, listRanges } from './cast';
import { isAnswered, isComplete, isUnreachable, listCounts } from './counts';
import type { AskedCall, Given, Ledger, Played } from './ledger';
import { type Outcome, findConfirmedMail, findReceipt, findRelied, listHandoffChain } from './outcome';
import { nameCallee } from './team';

/** The number of times in a row that an early answer goes back. */
const RETURNS_MAXIMUM = 2;

function listRuled(ledger: Ledger): Played[] {
  return [...ledger.actors.values()].filter(({ agent, call }) => listRanges(agent, call.agent).length > 0);
}

export function checkMinimum({ ledger, failure }: Outcome): string[] {
  if (failure !== undefined) return [];
  const relied = findRelied(ledger);
  return listRuled(ledger)
    .filter(
      (actor) => relied.has(actor.receipt) && isComplete(ledger, actor, actor.ended === 'cut off') === false,
    )
    .map((actor) => `${actor.receipt} completed with ${JSON.stringify(listCounts(ledger, actor))}`);
}

/** Returns true if `calls` has kept a call or a handoff from running. */
export function isBlocked({ called, text = '' }: Given): boolean {
  return ['its limit', 'these calls must'].some((cause) =>
    text.includes(`The call of ${called} did not run, because ${cause}`),
  );
}

export function checkMaximum({ ledger }: Outcome): string[] {
  return listRuled(ledger).flatMap((actor) =>
    listCounts(ledger, actor).flatMap(({ name, max, begun }) => {
      const calls = `calls of ${name}, with a maximum of ${max}`;
      if (begun.atLeast > max) return `${actor.receipt} began ${begun.atLeast} ${calls}`;
      const answers = ledger.answers.filter(
        ({ call }) => call?.actor === actor && nameCallee(call.move) === name,
      );
      // The replacement of a delegate asks again for the same call.
      const questions = answers.filter(
        (one) => one.step === actor.step || one === answers.find(({ step }) => step === one.step),
      );
      const approved = questions.slice(0, -1).filter(({ answer }) => answer === 'yes').length;
      const freed = begun.atMost - begun.atLeast;
      if (approved - freed >= max) return `${actor.receipt} asked again after ${approved} approved ${calls}`;
      // A call holds its place against parallel calls until the person refuses it.
      const held = answers.filter(
        ({ answer, call }) => answer === 'no' && call && hasParallelTwin(call),
      ).length;
      const wasBlocked = ledger
        .listGiven(actor.receipt)
        .some((given) => given.called === name && isBlocked(given));
      return wasBlocked && begun.atMost + held < max
        ? `${actor.receipt} was blocked after ${begun.atMost} ${calls}`
        : [];
    }),
  );
}

function hasParallelTwin({ actor, turn, move }: AskedCall): boolean {
  const moves = actor.turns[turn - 1]?.moves ?? [];
  return moves.filter((one) => nameCallee(one) === nameCallee(move)).length > 1;
}

export function checkEarlyAnswers({ ledger }: Outcome): string[] {
  return listRuled(ledger).flatMap((actor) => {
    const { receipt, turns, script } = actor;
    const exempt = listOpenWorkReturns(ledger, actor);
    return turns.flatMap((turn, index) => {
      const next = turns[index + 1];
      if (!turn.isAnswer || next === undefined || exempt.includes(index + 1)) return [];
      const start = `The answer ${index + 1} of ${receipt} went back`;
      if (turn.isComplete) return `${start} although the work was complete`;
      const first = turns.slice(0, index).findLastIndex(({ isAnswer }) => !isAnswer) + 1;
      const inARow = index - first + 1 - exempt.filter((one) => one > first && one <= index).length;
      if (inARow > RETURNS_MAXIMUM) return `${start} after ${inARow - 1} others`;
      // The last call has no tools. Neither has the last repair of a silence.
      if (index + 2 >= MAX_STEPS || (script.ending === 'silent' && next.moves.length === 0)) return [];
      return next.hasTools && next.isSentBack ? [] : `${start} without the tools or the reason`;
    });
  });
}

/** Returns the numbers of the answers that may go back although they are not early: one for skipped calls, and the person's. */
function listOpenWorkReturns(ledger: Ledger, actor: Played): number[] {
  const continued = ledger.doubts.filter((doubt) => doubt.actor === actor && doubt.answer === 'continue');
  const hasSkipped = listHandoffChain(actor).some(({ receipt }) => ledger.listGiven(receipt).some(isSkipped));
  const turn = actor.turns.findIndex((one) => one.isAnswer && one.isComplete !== false) + 1;
  return [...continued.map((doubt) => doubt.turn), ...(hasSkipped ? [turn] : [])];
}

function isSkipped({ text = '' }: Given): boolean {
  return text.includes('before it did not complete');
}

function hasHandedOff(ledger: Ledger, actor: Played): boolean {
  return [...ledger.actors.values()].some(({ parent, call }) => parent === actor && call.kind === 'handoff');
}

export function checkHandoffs({ ledger }: Outcome): string[] {
  return listRuled(ledger).flatMap((actor) =>
    actor.turns.flatMap((turn) => {
      if (!turn.moves.some(({ kind }) => kind === 'handoff')) return [];
      if (turn !== actor.turns.at(-1)) return turn.isComplete ? `${actor.receipt} could not hand off` : [];
      return turn.isComplete === false && hasHandedOff(ledger, actor)
        ? `${actor.receipt} handed off too early`
        : [];
    }),
  );
}

/** Returns the required calls that the person has refused. */
export function findRefusals(ledger: Ledger): AskedCall[] {
  return ledger.answers.flatMap(({ answer, call }) => (answer === 'no' && call?.isRequired ? call : []));
}

export function checkRefusals({ ledger }: Outcome): string[] {
  const asked = ledger.answers.flatMap(({ call }) => call ?? []);
  return findRefusals(ledger).flatMap((refused) => {
    const { actor, move, turn } = refused;
    // Delegates ask in their own steps, so the questions of one reply can be open at the same time.
    const isConcurrent = (other: AskedCall): boolean =>
      other.turn === turn && (move.kind === 'call' || other.move.kind === 'call');
    const later = asked
      .slice(asked.indexOf(refused) + 1)
      .filter((one) => one.actor === actor && !isConcurrent(one));
    // A parallel call of the same delegate may still satisfy `min`.
    if (move.kind === 'call' && hasParallelTwin(refused) && !mayBeIncomplete(ledger, actor)) return [];
    return [
      ...later.map((one) => `asked about ${one.move.id}`),
      ...(actor.turns.length > turn ? ['called its model'] : []),
      ...(isReplaced(ledger, actor) ? ['was replaced'] : []),
    ].map((problem) => `${actor.receipt} ${problem} after the refusal of ${move.id}`);
  });
}

function isReplaced(ledger: Ledger, actor: Played): boolean {
  return [...ledger.actors.values()].some(({ replaces }) => replaces.includes(actor));
}

/** Returns true if the actor was replaced, or its caller has got a failure in place of its output. */
export function hasFailed(ledger: Ledger, actor: Played): boolean {
  if (isReplaced(ledger, actor)) return true;
  const [first = actor] = listHandoffChain(actor);
  if (hasHandedOff(ledger, actor) || !isAnswered(ledger, first)) return false;
  const caller = first.parent?.receipt ?? 'run';
  return !ledger.listGiven(caller).some((given) => findReceipt(ledger, caller, given) === actor.receipt);
}

export function mayBeIncomplete(ledger: Ledger, actor: Played): boolean {
  return isComplete(ledger, actor, actor.ended === 'cut off') !== true;
}

export function checkFailures({ ledger }: Outcome): string[] {
  return listRuled(ledger)
    .filter((actor) => hasFailed(ledger, actor) && !mayFail(ledger, actor))
    .map((actor) => `${actor.receipt} failed with ${JSON.stringify(listCounts(ledger, actor))}`);
}

/** Returns true if the actor's conversation was cut off, or has a call that did not complete. */
function mayBeUnfinished(ledger: Ledger, actor: Played): boolean {
  return listHandoffChain(actor).some(
    (one) =>
      one.ended === 'cut off' || ledger.listGiven(one.receipt).some((given) => isOpen(ledger, one, given)),
  );
}

function isOpen(ledger: Ledger, { receipt }: Played, given: Given): boolean {
  const isFailed =
    findReceipt(ledger, receipt, given) === undefined && findConfirmedMail(ledger, given) === undefined;
  return isFailed && ['book', 'mail', 'mial'].includes(given.called) && !isBlocked(given);
}

function mayFail(ledger: Ledger, actor: Played): boolean {
  const { ended, turns, step } = actor;
  if (ended === 'failed' || ended === 'silent') return true;
  if (turns.at(-1)?.moves.some((move) => 'verdict' in move && move.verdict === 'stop')) return true;
  if (mayBeUnfinished(ledger, actor)) return true;
  if (!mayBeIncomplete(ledger, actor)) return false;
  // A delegate also counts as refused if a refusal has failed its step.
  const isRefused = ledger.answers.some(
    ({ answer, call, step: asker }) =>
      answer === 'no' &&
      (call?.actor === actor ? call.isRequired || hasParallelTwin(call) : asker.startsWith(`${step}.`)),
  );
  return (
    isRefused ||
    turns.length >= MAX_STEPS - 1 ||
    turns.filter(({ isAnswer }) => isAnswer).length > RETURNS_MAXIMUM ||
    listCounts(ledger, actor).some(isUnreachable)
  );
}
