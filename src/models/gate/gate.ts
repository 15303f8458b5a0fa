/**
 * Decides whether a model's call runs, gets an earlier result, asks a person or is refused. Every tool, delegate and
 * handoff passes here. Its caller collects the facts, and `pass-gate.ts` adds trust and counts.
 *
 * Three later steps can still stop a call: the user's approval functions and `toolApproval` (`tools/call-tool.ts`), a
 * person's answer, and the task, which has the last word on its room. The task also asks for a delegate's own approval.
 *
 * The first rule that parks, refuses or reuses decides. Otherwise the call asks if any rule asks, unless a person has
 * answered all those rules with `always` (`allowance.ts`).
 */
import { guardAddress } from './address-rule';
import { findScope } from './allowance';
import { askByApproval } from './approval-rule';
import { refuseByCalls } from './calls-rule';
import { refuseAtLimit } from './limit-rule';
import { guardPartialWork } from './partial-work-rule';
import { askAfterRegenerate } from './regenerate-rule';
import { guardReportedFailure } from './reported-failure-rule';
import { askInFork, askInReplacement, reuseInReplacement } from './restart-rules';
import { applyTrust } from './trust-rule';
import type { GateFacts, Rule, Ruling, Terms, Verdict } from './types';
import { guardUnknownOutcome, parkInterruptedWrite } from './unknown-outcome-rule';
import { guardEqualWrite, refuseAfterFailure, refuseAfterNo } from './write-rules';

const RULES: readonly Rule[] = [
  parkInterruptedWrite,
  guardUnknownOutcome,
  applyTrust,
  guardAddress,
  refuseByCalls,
  refuseAtLimit,
  refuseAfterNo,
  reuseInReplacement,
  guardEqualWrite,
  guardReportedFailure,
  guardPartialWork,
  refuseAfterFailure,
  askAfterRegenerate,
  askInFork,
  askInReplacement,
  askByApproval,
];

export function decideCall(facts: GateFacts): Verdict {
  const rulings = applyRules(facts);
  const questions = rulings.filter((ruling) => ruling.kind === 'ask');
  const final = rulings.find((ruling) => ruling.kind !== 'ask');
  const terms = joinTerms(questions.map((question) => question.terms));
  const { stored, approval } = facts;
  if (stored?.asks !== undefined) {
    // A person may have seen the question. A deployment can only make an approval function ask in any case.
    const asks = approval !== undefined && terms.asks === 'always' ? 'always' : stored.asks;
    return { ...(final ?? { kind: 'ask', reason: 'stored' }), terms: { ...stored, asks } };
  }
  const scope = findScope(facts, questions);
  return { ...(final ?? questions[0] ?? { kind: 'run' }), terms, ...(scope !== undefined && { scope }) };
}

/** Returns true if any rule asks, even if another one would refuse the call or reuse a result. */
export function hasQuestion(facts: GateFacts): boolean {
  return applyRules(facts).some(({ kind }) => kind === 'ask');
}

function applyRules(facts: GateFacts): Ruling[] {
  const rulings = RULES.flatMap((rule) => rule(facts) ?? []);
  const questions = rulings.filter((ruling) => ruling.kind === 'ask');
  const scope = findScope(facts, questions);
  const isAllowed = scope !== undefined && facts.allowed?.includes(scope) === true;
  return isAllowed ? rulings.filter(({ kind }) => kind !== 'ask') : rulings;
}

function joinTerms(all: readonly Terms[]): Terms {
  const joined = all.reduce((sum, terms) => ({ ...sum, ...terms }), {});
  return all.some(({ asks }) => asks === 'always') ? { ...joined, asks: 'always' } : joined;
}
