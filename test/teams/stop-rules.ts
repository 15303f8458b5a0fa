/** The rules that a planned stop must not break. They also hold without a stop. `rules.ts` lists them. */
import { findMember } from './cast';
import type { AskedCall, Ledger, Played } from './ledger';
import { type Outcome, listHandoffChain, listSubtree } from './outcome';
import { type Move, type Write, isRacer, listMoves } from './team';
import type { TimedRequest } from './traffic';
import { isModel, listTried } from './wrongs';

export function checkRepeats({ ledger, requests }: Outcome): string[] {
  if (ledger.hasCrashed) return [];
  return requests.flatMap((first, index) => {
    const { kind, name, mayRepeat } = first;
    const repeat = requests.slice(index + 1).find((one) => one.kind === kind && one.name === name);
    if (mayRepeat || repeat === undefined) return [];
    return `${kind} ${name} ran ${formatRun(first)}, and again ${formatRun(repeat)}`;
  });
}

function formatRun({ worker, began, ends }: TimedRequest): string {
  return `on worker ${worker} at ${new Date(began).toISOString()} for ${Math.round(ends - began)} ms`;
}

export function checkQuestions({ ledger, team }: Outcome): string[] {
  const askers = [...ledger.actors.values()].filter(
    ({ agent, replaces }) =>
      replaces.length > 0 || findMember(agent).approvals || findMember(agent).guardsMail,
  );
  const unexpected = ledger.answers.filter(
    ({ step, call }) =>
      !askers.some((asker) => `${step}.`.startsWith(`${asker.step}.`)) &&
      !(call && (isRepeated(ledger, call) || hasLostReply(ledger, call.actor))),
  );
  const needless = ledger.doubts
    .filter(({ actor }) => !hasLostReply(ledger, actor) && !hasFailedWith('result', ledger, actor))
    .filter(() => !(team.agrees && ledger.controls > 0))
    .map(({ actor, text }) => ({ step: actor.step, text }));
  const hasAsyncRace = listMoves(team.script).some((move) => isRacer(move) && !move.losers);
  if (ledger.hasAskedAboutRace && !hasAsyncRace) needless.push({ step: 'run', text: 'race-losers' });
  return [...ledger.parked, ...unexpected, ...needless].map(({ step, text }) => `${step} asked: ${text}`);
}

/** Returns true if a write in or below the actor's conversation got no answer. Code in an outage throws status 503. */
function hasLostReply(ledger: Ledger, actor: Played): boolean {
  const hasOutage = listBelow(ledger, actor).some((one) => !isModel(one) && one.script.ending === 'outage');
  return hasOutage || hasFailedWith('timeout', ledger, actor);
}

function hasFailedWith(form: Write['failsWith'], ledger: Ledger, actor: Played): boolean {
  const below = listBelow(ledger, actor);
  return ledger.writes.some((write) => write.failsWith === form && below.includes(write.actor));
}

function listBelow(ledger: Ledger, actor: Played): Played[] {
  const tops = [...listOtherCalls(ledger, actor), listHandoffChain(actor)[0] ?? actor];
  return tops.flatMap((top) => listSubtree(ledger, top));
}

/** Returns the other calls of a delegate by the same model. It knows their writes. */
function listOtherCalls({ actors }: Ledger, { parent, agent, step }: Played): Played[] {
  if (parent === undefined || !isModel(parent)) return [];
  const callers = listHandoffChain(parent);
  return [...actors.values()].filter(
    (one) => one.agent === agent && one.step !== step && callers.includes(one.parent as Played),
  );
}

function isRepeated(ledger: Ledger, { actor, move }: AskedCall): boolean {
  const tried = [...listOtherCalls(ledger, actor), ...listHandoffChain(actor)].flatMap(listTried);
  // The call of a delegate may repeat the writes of any earlier call of it.
  const isAlike = (one: Move): boolean =>
    one.id === move.id || (one.kind === 'call' && move.kind === 'call' && one.agent === move.agent);
  return tried.filter(isAlike).length > 1;
}
