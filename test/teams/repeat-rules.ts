/** The rules on reworded retries and forks, which both repeat work under a new idempotency key. `rules.ts` lists them. */
import type { Ledger, Mail, Played } from './ledger';
import { type Outcome, findRelied, listPath } from './outcome';
import { isWrite } from './team';
import { listUnfinished } from './world-rules';

/** This also holds in a task that fails, because no undo takes a mail back. */
export function checkRewordedMails({ ledger }: Outcome): string[] {
  const sent = ledger.listSentMails();
  return sent.flatMap((mail, index) =>
    sent
      .slice(0, index)
      .filter((earlier) => isReworded(ledger, earlier, mail) && !isAllowed(ledger, earlier, mail))
      .map(
        (earlier) => `${mail.by} sent ${mail.id} without a yes, after ${earlier.by} had sent ${earlier.id}`,
      ),
  );
}

/** Returns true if `mail`, or the call of its sender, is a retry in other words of the work that has sent `earlier`. */
function isReworded(ledger: Ledger, earlier: Mail, mail: Mail): boolean {
  const { call, script } = ledger.actors.get(mail.by) as Played;
  const isConfirmed = wasConfirmed(ledger, earlier, mail);
  // An ordinary error says that the mail was not sent.
  if (call.isReworded && ledger.actors.get(earlier.by)?.move === call.replaces)
    return earlier.id === mail.id && (isConfirmed || earlier.failsWith !== undefined);
  const move = script.rounds
    .flat()
    .filter(isWrite)
    .find(({ id }) => id === mail.id);
  // A model that has got the confirmation wants a second mail.
  return (
    move?.isReworded === true &&
    move.replaces === earlier.id &&
    earlier.failsWith === 'timeout' &&
    !isConfirmed
  );
}

function wasConfirmed({ mails }: Ledger, earlier: Mail, mail: Mail): boolean {
  return mails
    .slice(0, mails.indexOf(mail))
    .some(({ key, losesReply }) => key === earlier.key && !losesReply);
}

function isAllowed(ledger: Ledger, earlier: Mail, mail: Mail): boolean {
  const { mails, answers, actors } = ledger;
  const approvals = answers.filter(
    ({ answer, after }) => answer === 'yes' && after > mails.indexOf(earlier) && after <= mails.indexOf(mail),
  );
  // After a lost reply, each question shows that call. So a yes for another write counts too.
  if (!wasConfirmed(ledger, earlier, mail)) return approvals.length > 0;
  // A yes for an equal call of a delegate covers its writes.
  const { move } = actors.get(mail.by) as Played;
  const isEqualCall = [...actors.values()].filter((actor) => actor.move === move).length > 1;
  return approvals.some(({ call }) => call?.move.id === mail.id || (isEqualCall && call?.move.id === move));
}

interface Work {
  readonly key: string;
  /** The ids of the moves that have led to it. The last one names the work. */
  readonly moves: readonly string[];
}

/** Returns the sent mails and the open bookings. */
function listWork(ledger: Ledger): Work[] {
  const describe = (owner: string, key: string, id: string | undefined): Work => ({
    key,
    moves: [...listPath(ledger.actors.get(owner)).map(({ move }) => move), ...(id === undefined ? [] : [id])],
  });
  return [
    ...ledger.listSentMails().map(({ by, key, id }) => describe(by, key, id)),
    ...ledger.listOpenBookings().map(({ owner, key, id }) => describe(owner, key, id)),
  ];
}

/** Returns the work that exists twice: once from the task, and once from its fork. */
export function listForkRepeats({ ledger, fork }: Outcome): Work[] {
  if (fork === undefined) return [];
  const original = listWork(ledger);
  const keys = new Set([...ledger.mails, ...ledger.bookings].map(({ key }) => key));
  return listWork(fork.ledger).filter(
    ({ key, moves }) => !keys.has(key) && original.some((one) => one.moves.at(-1) === moves.at(-1)),
  );
}

export function checkForkRepeats(outcome: Outcome): string[] {
  const approved = (outcome.fork?.ledger.answers ?? []).map(({ about }) => {
    const { id, input } = (about ?? {}) as { id?: string; input?: { id?: string } };
    return input?.id ?? id;
  });
  return listForkRepeats(outcome)
    .filter(({ moves }) => !moves.some((id) => approved.includes(id)))
    .map(({ moves }) => `The fork repeated ${moves.join('/')}`);
}

export function checkForkWork({ fork, ledger: original }: Outcome): string[] {
  if (fork === undefined) return [];
  const { failure, ledger } = fork;
  // `run` catches the failures of the teams that are forked.
  if (failure !== undefined) return [failure, ...ledger.problems];
  const relied = findRelied(ledger);
  const open = new Set(ledger.listOpenBookings().map(({ by }) => by));
  const undone = ledger.bookings.filter(({ by }) => relied.has(by) && !open.has(by));
  // The fork keeps the refusals that the original has recorded.
  const hasRefused = original.answers.some(({ answer }) => answer === 'no');
  return [
    ...ledger.problems,
    ...ledger.parked.map(({ step, text }) => `${step} is parked: ${text}`),
    ...undone.map(({ by }) => `The fork relies on the undone booking of ${by}`),
    ...(hasRefused ? [] : listUnfinished(ledger)),
  ];
}
