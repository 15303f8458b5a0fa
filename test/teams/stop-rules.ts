/** The rules that a planned stop must not break. They also hold without a stop. `rules.ts` lists them. */
import { findMember } from './cast';
import type { AskedCall, Ledger, Played } from './ledger';
import { type Outcome, listHandoffChain, listSubtree } from './outcome';
import type { Move } from './team';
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

export function checkQuestions({ ledger }: Outcome): string[] {
  const askers = [...ledger.actors.values()].filter(
    ({ agent, replaces }) =>
      replaces.length > 0 || findMember(agent).approvals || findMember(agent).guardsMail,
  );
  const unexpected = ledger.answers.filter(
    ({ step, call }) =>
      !askers.some((asker) => `${step}.`.startsWith(`${asker.step}.`)) &&
      !(call && (isRepeated(call) || hasLostReply(ledger, call.actor))),
  );
  const needless = ledger.doubts
    .filter(({ actor }) => !hasLostReply(ledger, actor))
    .map(({ actor, text }) => ({ step: actor.step, text }));
  return [...ledger.parked, ...unexpected, ...needless].map(({ step, text }) => `${step} asked: ${text}`);
}

/** Returns true if a write in or below the actor's conversation got no answer. Code in an outage throws status 503. */
function hasLostReply(ledger: Ledger, actor: Played): boolean {
  const [first = actor] = listHandoffChain(actor);
  return listSubtree(ledger, first).some((one) => !isModel(one) && one.script.ending === 'outage');
}

function isRepeated({ actor, move }: AskedCall): boolean {
  const tried = listHandoffChain(actor).flatMap(listTried);
  // The call of a delegate may repeat the writes of any earlier call of it.
  const isAlike = (one: Move): boolean =>
    one.id === move.id || (one.kind === 'call' && move.kind === 'call' && one.agent === move.agent);
  return tried.filter(isAlike).length > 1;
}
