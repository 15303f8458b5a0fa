/** The rules on the warnings of a completed task, and their rates. `rules.ts` lists the rules. */
import { WARNINGS_MAXIMUM } from '../../src/core/delegation/doubts';
import type { Given, Ledger, Played } from './ledger';
import { type Outcome, findConfirmedMail, findReceipt, findRelied } from './outcome';
import { listMoves, nameCallee } from './team';
import { countRequired, isModel, listIdleDelegates, listTried, listConversation, listWrongs } from './wrongs';

/** `recovered`: the world is right, although the run had a fault. */
export type Verdict = 'wrong' | 'recovered' | 'faultless';

/** Returns undefined if the task has not completed. */
export function judgeRun(outcome: Outcome): Verdict | undefined {
  if (outcome.failure !== undefined) return undefined;
  if (listWrongs(outcome.ledger).length > 0) return 'wrong';
  return hasFault(outcome) ? 'recovered' : 'faultless';
}

/** Most teams have several faults, so the warning must be in the step that has the wrong work. */
export function checkMissedWarnings({ failure, ledger, team, warnings }: Outcome): string[] {
  if (failure !== undefined) return [];
  // A map has one warning for all its rows, and a full list leaves warnings out.
  if (warnings.length >= (team.host === 'map' ? 1 : WARNINGS_MAXIMUM)) return [];
  const warned = new Set(warnings.map(({ step }) => step));
  // The oracle allows a repeat only if a person or the program has asked for it.
  return listWrongs(ledger)
    .filter(({ kind }) => kind !== 'doubled')
    .filter(({ actor }) => !listConversation(ledger, actor).some(({ step }) => warned.has(step)))
    .map(({ kind, work, actor }) => `${actor.receipt} has no warning, although ${work} is ${kind}`);
}

export function checkNeedlessWarnings(outcome: Outcome): string[] {
  const { ledger, team, warnings } = outcome;
  if (team.host === 'map' && hasFault(outcome)) return [];
  const faulty = [...ledger.actors.values()].filter((actor) => hasOwnFault(ledger, actor));
  return warnings
    .filter(({ step }) => !faulty.some((actor) => actor.step === step))
    .map(({ step, kind, message }) => `${step} had no fault, but has the warning ${kind}: ${message}`);
}

function hasFault({ ledger, team }: Outcome): boolean {
  if (ledger.hasCrashed || ledger.modelErrors > 0) return true;
  const relied = findRelied(ledger);
  const actors = [...ledger.actors.values()];
  if (actors.some((actor) => !relied.has(actor.receipt) || hasOwnFault(ledger, actor))) return true;
  if (actors.some(({ turns }) => turns.some(({ isSentBack }) => isSentBack))) return true;
  if (actors.some(({ script }) => script.ending === 'stumbles')) return true;
  const hasCaught = ledger.listGiven('run').some(({ failure }) => failure !== undefined);
  return hasCaught || listMoves(team.script).some((move) => 'races' in move);
}

/** Returns true if the actor's step may have a warning. A retry, a crash or a caught failure is no reason for one. */
function hasOwnFault(ledger: Ledger, actor: Played): boolean {
  const { replaces, ended, receipt } = actor;
  if (replaces.length > 0) return true;
  if (!isModel(actor)) return false;
  if (ended === 'cut off' || ended === 'silent') return true;
  if (ledger.listGiven(receipt).some((given) => isFailure(ledger, actor, given))) return true;
  // Cadre cannot know whether a required delegate was right to write nothing.
  if (listIdleDelegates(ledger, actor).length > 0) return true;
  return hasRepeated(ledger, actor);
}

function isFailure(ledger: Ledger, { receipt }: Played, given: Given): boolean {
  if (given.called === 'look' || given.called === 'note') return false;
  const result = findConfirmedMail(ledger, given) ?? findReceipt(ledger, receipt, given);
  return result === undefined;
}

function hasRepeated(ledger: Ledger, actor: Played): boolean {
  const tried = listConversation(ledger, actor).flatMap(listTried);
  return tried.some((move) => {
    const times = tried.filter(({ id }) => id === move.id).length;
    return times > Math.max(1, countRequired(actor, nameCallee(move)));
  });
}

/** Returns the shares of the wrong and of the right runs that have a warning. */
export function formatRates(outcomes: readonly Outcome[]): string {
  const formatRate = (label: string, ...verdicts: (Verdict | undefined)[]): string => {
    const runs = outcomes.filter((outcome) => verdicts.includes(judgeRun(outcome)));
    const warned = runs.filter(({ warnings }) => warnings.length > 0);
    return `${String(warned.length).padStart(5)} of ${runs.length} ${label}\n`;
  };
  return [
    'Completed runs with a warning:\n',
    formatRate('wrong runs', 'wrong'),
    formatRate('right runs', 'recovered', 'faultless'),
    formatRate('right runs without a fault', 'faultless'),
    formatRate('right runs with a recovered or exempt fault', 'recovered'),
  ].join('');
}
