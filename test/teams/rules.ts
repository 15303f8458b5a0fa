/** The rules that each team must keep. A rule returns its violations. To add one, add an entry. */
import {
  checkAddedCalls,
  checkMissingNotes,
  checkNoteCopies,
  checkPromptGrowth,
  checkRepeatedReads,
  checkWithdrawals,
  checkWithdrawnNotes,
  checkWritesAfterNotes,
} from './board-rules';
import {
  checkEarlyAnswers,
  checkFailures,
  checkHandoffs,
  checkMaximum,
  checkMinimum,
  checkRefusals,
  mayBeIncomplete,
} from './call-rules';
import { CAST, OUTPUTS, findMember } from './cast';
import { checkApprovals, checkMemory } from './delegate-rules';
import { checkFindings } from './findings';
import { type Answer, type Given, type Ledger, type Mail, type Played, RECEIPT } from './ledger';
import {
  type Outcome,
  findConfirmedMail,
  findReceipt,
  findRelied,
  isRepeat,
  isReused,
  listPath,
  listSubtree,
} from './outcome';
import { checkProgress } from './run-rules';
import { checkForkRepeats, checkForkWork, checkRewordedMails } from './repeat-rules';
import { checkQuestions, checkRepeats } from './stop-rules';
import { type Vote, listMoves } from './team';
import { checkCustomers } from './undo-rules';
import { checkMissedWarnings, checkNeedlessWarnings } from './warning-rules';
import { checkFaultless, checkLastingRefusals, checkNeedlessFailures, checkWorld } from './world-rules';

type Rule = (outcome: Outcome) => string[] | Promise<string[]>;

export const RULES: Readonly<Record<string, Rule>> = {
  'a task ends, and fails only for a reason in its script': checkEnd,
  'a completed task has done its work, once and in order': checkWorld,
  'a reworded retry sends no mail again without a yes': checkRewordedMails,
  'a fork repeats no write of its original without a yes': checkForkRepeats,
  'a fork ends, and if it completes, the work on which it relies exists': checkForkWork,
  'a team without a fault completes, asks only for its approvals, and makes no recovery check':
    checkFaultless,
  'a model that has made up for its failed calls does not fail': checkNeedlessFailures,
  'a person is not asked again about a refused call until another write completes': checkLastingRefusals,
  'bookings remain exactly for the work on which a completed task relies': checkBookings,
  'after a completed task, the world is as if the discarded bookings had never been made': checkCustomers,
  'only a crash or a scripted error repeats a model call, a write or an undo': checkRepeats,
  'a person is asked only for an approval, by a replacement, about a repeat, or after a lost reply or a failed undo':
    checkQuestions,
  'no agent runs without the approval that its caller needs for it': checkApprovals,
  'a delegate remembers its completed calls, and no undone booking of a failed one': checkMemory,
  'no retry repeats a write, and a model is told if it gets an earlier result': checkRetries,
  'no replacement repeats a write without asking': checkReplacements,
  'a caller gets a value that fits the schema of the called agent, or a failure': checkOutputs,
  'a calling model learns if its delegate did not finish, or began no write': checkReports,
  'a calling model gets the findings that its delegate has written next to a tool call': checkFindings,
  'the work on which a completed task relies satisfies `min` and `check`': checkMinimum,
  'a call is blocked exactly if it exceeds `max`, and then asks no person': checkMaximum,
  'only an early answer goes back, with the tools, and at most twice in a row': checkEarlyAnswers,
  'a handoff starts exactly if the earlier calls satisfy `min`': checkHandoffs,
  'the refusal of a required call ends its step': checkRefusals,
  'a rule fails no model that has followed it or still can': checkFailures,
  'a completed task warns of missing and leftover work': checkMissedWarnings,
  'a step without a fault has no warning': checkNeedlessWarnings,
  'saved knowledge is the merge of the steps that were not discarded': checkKnowledge,
  'saved knowledge keeps concurrent values': checkRegister,
  'a reader gets each note of the board once, with its author': checkNoteCopies,
  'a reader gets every confirmed note of work that counts': checkMissingNotes,
  'a read has no note of work that was given up before it': checkWithdrawnNotes,
  'a retry reads the notes that it has read before': checkRepeatedReads,
  'a model learns of a withdrawal before its next call': checkWithdrawals,
  'each prompt of a model with a board extends the one before': checkPromptGrowth,
  'notes add no model call': checkAddedCalls,
  'no write runs unasked after a note, and an empty board makes none ask': checkWritesAfterNotes,
  'the progress of `run` arrives once and in order': checkProgress,
  'a task stays within its budget': checkBudget,
  'a decision has the ballots that its rule requires': checkVotes,
  'no reservation outlasts a task without a crash': checkReservations,
};

const SCRIPTED_FAILURE =
  /reply was lost|gives up|service is down|\b400\b|503|does not match|it was empty|refused|did not complete|after a write/;

function checkEnd({ failure, ledger, team }: Outcome): string[] {
  if (failure === undefined)
    return [
      ...ledger.problems,
      ...(team.script.ending === 'fails' ? ['It completed although `run` throws'] : []),
    ];
  const isAtBudget = failure.startsWith('BudgetReached') && team.budget !== undefined;
  const isIncomplete =
    failure.includes('Completed calls:') &&
    [...ledger.actors.values()].some((actor) => mayBeIncomplete(ledger, actor));
  return [
    ...ledger.problems,
    ...(isAtBudget || isIncomplete || SCRIPTED_FAILURE.test(failure) ? [] : [failure]),
  ];
}

function checkBookings({ ledger, failure }: Outcome): string[] {
  const relied = failure === undefined ? findRelied(ledger) : new Set<string>();
  const open = new Set(ledger.listOpenBookings().map(({ by }) => by));
  return [...new Set(ledger.bookings.map(({ by }) => by))].flatMap((by) => {
    if (open.has(by) === relied.has(by)) return [];
    return open.has(by) ? `The discarded booking of ${by} remains` : `The booking of ${by} is missing`;
  });
}

function checkRetries({ ledger }: Outcome): string[] {
  const found: string[] = [];
  for (const { receipt, script } of ledger.actors.values()) {
    const own = (mails: readonly Mail[]) => mails.filter(({ by }) => by === receipt);
    // An interrupted tool runs again, and then only its key prevents a second mail.
    const mails = own(ledger.hasCrashed ? ledger.listSentMails() : ledger.mails);
    for (const id of new Set(mails.map((mail) => mail.id))) {
      const calls = script.rounds.flat().filter((move) => move.id === id).length;
      const sent = mails.filter((mail) => mail.id === id).length;
      if (sent > calls) found.push(`${receipt} sent the mail ${id} ${sent} times for ${calls} calls`);
    }
    const confirmed = ledger.listGiven(receipt).flatMap((given) => {
      const mail = findConfirmedMail(ledger, given);
      return mail === undefined ? [] : [{ given, mail }];
    });
    for (const [index, { given, mail }] of confirmed.entries()) {
      const isNew = confirmed.findIndex((one) => one.mail === mail) === index;
      if ((!isNew && !isReused(given)) || mail.id !== given.move)
        found.push(`${receipt} got the result of another mail for ${given.move}`);
    }
  }
  const keys = new Map(ledger.bookings.map(({ by, key }) => [by, key]));
  const rebooked = ledger.bookings.filter(({ by, key }) => keys.get(by) !== key);
  return [...found, ...rebooked.map(({ by }) => `${by} booked with two keys`)];
}

function checkReplacements({ ledger }: Outcome): string[] {
  return ledger.mails.flatMap((mail, index) => {
    const earlier = ledger.mails.slice(0, index).find((one) => isRepeat(ledger, one, mail));
    if (earlier === undefined) return [];
    const isAllowed = ledger.answers.some((one) => one.after <= index && allows(ledger, one, mail));
    return isAllowed
      ? []
      : `${mail.by} sent ${mail.id} without a yes, after ${earlier.by} had sent ${earlier.id}`;
  });
}

/** Returns true if the answer approves this mail, or the call of a delegate that has led to it. */
function allows(ledger: Ledger, { step, text, about, answer }: Answer, mail: Mail): boolean {
  if (answer !== 'yes') return false;
  const path = listPath(ledger.actors.get(mail.by));
  const { id, tool, input } = (about ?? {}) as { id?: string; tool?: string; input?: { id: string } };
  if (id !== undefined) return path.some((actor) => actor.step === step);
  if (step !== path.at(-1)?.step) return false;
  return tool === 'mail' ? input?.id === mail.id : text.includes(`"${mail.id}"`);
}

function checkOutputs({ ledger }: Outcome): string[] {
  return ['run', ...ledger.actors.keys()].flatMap((receiver) =>
    ledger
      .listGiven(receiver)
      .filter((given) => given.called in CAST && !fits(given))
      .map((given) => `${receiver} was given ${JSON.stringify(given)}`),
  );
}

function fits(given: Given): boolean {
  const { called, value, failure, text } = given;
  const { output } = findMember(called);
  if (failure !== undefined) return true;
  if (text === undefined)
    return output
      ? OUTPUTS[output].safeParse(value).success
      : typeof value === 'string' && value.trim() !== '';
  // A model reads a failure as text without a receipt.
  if (output === undefined || !RECEIPT.test(text)) return text.trim() !== '';
  return OUTPUTS[output].safeParse(JSON.parse(/\{.*\}/.exec(text)?.[0] ?? 'null')).success;
}

/** The most agents that one report names. */
const REPORTED_MAXIMUM = 5;

function checkReports({ ledger }: Outcome): string[] {
  return [...ledger.actors.keys()].flatMap((caller) =>
    ledger.listGiven(caller).flatMap((given) => {
      const delegate = ledger.actors.get(findReceipt(ledger, caller, given) ?? '');
      if (delegate === undefined || given.text === undefined) return [];
      const reports = given.text.match(/\[[a-z]+[ ,][^\]]*\]/g) ?? [];
      const problems = [
        ...checkReport(ledger, delegate, reports),
        ...checkNoWrite(ledger, delegate, reports),
      ];
      return problems.map((problem) => `${caller} ${problem}: ${given.text}`);
    }),
  );
}

/** `reports`: the bracketed parts of the result that the caller of `delegate` has read. */
function checkReport(ledger: Ledger, delegate: Played, reports: readonly string[]): string[] {
  const below = [...findRelied(ledger, delegate.receipt)].flatMap(
    (receipt) => ledger.actors.get(receipt) ?? [],
  );
  const findReport = ({ agent }: Played) => reports.find((one) => /\w+/.exec(one)?.[0] === agent);
  const unreported = below.filter((actor) => isUnfinished(ledger, actor) && findReport(actor) === undefined);
  const problems =
    reports.length < REPORTED_MAXIMUM ? unreported.map(({ receipt }) => `was not told of ${receipt}`) : [];
  const own = findReport(delegate);
  for (const tool of own !== undefined && isUnfinished(ledger, delegate) ? ['mail', 'book'] : []) {
    const done = ledger
      .listGiven(delegate.receipt)
      .filter((one) => one.called === tool && isDone(ledger, one));
    const told = Number(new RegExp(`${tool}: (\\d+) done`).exec(own ?? '')?.[1] ?? 0);
    if (told !== done.length)
      problems.push(`was told of ${told} calls of ${tool}, and not of ${done.length}`);
  }
  return problems;
}

/** All models of the cast have write tools. */
function checkNoWrite(ledger: Ledger, delegate: Played, reports: readonly string[]): string[] {
  const isTold = reports.some(
    (one) => one.startsWith(`[${delegate.agent} `) && one.includes('began no write in this call'),
  );
  const below = listSubtree(ledger, delegate);
  if (ledger.writes.some(({ actor }) => below.includes(actor)))
    return isTold ? [`was told that ${delegate.receipt} began no write`] : [];
  // The task has no counts of code, or of a replaced agent.
  const isKnown = below.every(
    ({ agent, replaces }) => findMember(agent).kind === 'model' && replaces.length === 0,
  );
  return isKnown && !isTold ? [`was not told that ${delegate.receipt} began no write`] : [];
}

function isUnfinished(ledger: Ledger, { ended, receipt }: Played): boolean {
  const writes = ledger.listGiven(receipt).filter(({ called }) => called === 'mail' || called === 'book');
  return ended === 'cut off' || ended === 'silent' || writes.some((write) => !isDone(ledger, write));
}

function isDone(ledger: Ledger, write: Given): boolean {
  return findConfirmedMail(ledger, write) !== undefined || RECEIPT.test(write.text ?? '');
}

function checkKnowledge({ ledger, failure, saved }: Outcome): string[] {
  const relied = findRelied(ledger);
  return ledger.notes.flatMap(({ by, value }) => {
    const isSaved = saved.set.includes(value);
    const mustBeSaved = failure === undefined ? relied.has(by) : isKeptAfterFailure(ledger, relied, by);
    if (mustBeSaved === undefined || mustBeSaved === isSaved) return [];
    return isSaved ? `The discarded note ${value} is saved` : `The note ${value} is lost`;
  });
}

/** A failed task saves the changes of completed steps that it does not undo. Undefined if the ledger cannot tell. */
function isKeptAfterFailure(ledger: Ledger, relied: ReadonlySet<string>, by: string): boolean | undefined {
  const actor = ledger.actors.get(by);
  if (actor === undefined) return false;
  const isReplaced = [...ledger.actors.values()].some(({ replaces }) => replaces.includes(actor));
  const hasFailed =
    actor.script.ending === 'fails' && !actor.script.rounds.flat().some(({ kind }) => kind === 'handoff');
  if (isReplaced || hasFailed || findMember(actor.agent).books) return false;
  return relied.has(by) ? true : undefined;
}

/** A value stays until another step has seen it and assigns a new one. */
function checkRegister({ ledger, failure, saved }: Outcome): string[] {
  if (failure !== undefined) return [];
  const relied = findRelied(ledger);
  return [...new Set(ledger.notes.map(({ by }) => by))].flatMap((writer) => {
    const isOwn = (value: string): boolean => value.startsWith(writer);
    const later = ledger.notes.filter(({ by, seen }) => by !== writer && seen.some(isOwn));
    const isOutdated = !relied.has(writer) || later.some(({ by }) => relied.has(by));
    if (saved.register.some(isOwn)) return isOutdated ? `The outdated value of ${writer} is saved` : [];
    return isOutdated || later.length > 0 ? [] : `The value of ${writer} is lost`;
  });
}

function checkBudget({ team: { budget = Infinity }, ledger }: Outcome): string[] {
  const { modelCalls, recoveryChecks, controls, modelErrors } = ledger;
  const answered = modelCalls.length + recoveryChecks.length + controls - modelErrors;
  return answered > budget && !ledger.hasCrashed
    ? [`${answered} model calls exceed the budget of ${budget}`]
    : [];
}

function checkVotes({ team, ledger }: Outcome): string[] {
  const decided = ledger.listGiven('run').filter(({ called, value }) => called === 'vote' && value);
  return decided.flatMap(({ move, value }) => {
    const { ballots, quorum } = listMoves(team.script).find(({ id }) => id === move) as Vote;
    const cast = Object.values(ballots).map((ballot) => (ballot === 'Wait.' ? 'wait' : ballot));
    const { choice } = value as { choice: string };
    const support = cast.filter((ballot) => ballot === choice).length;
    // With three voters, the other two could always outvote a single ballot.
    const needed = quorum === 'unanimous' ? 3 : 2;
    return support >= needed ? [] : `The vote ${move} chose ${choice} with the ballots ${cast.join(', ')}`;
  });
}

function checkReservations({ reserved, ledger }: Outcome): string[] {
  return reserved > 0 && !ledger.hasCrashed ? [`${reserved} calls are still reserved`] : [];
}
