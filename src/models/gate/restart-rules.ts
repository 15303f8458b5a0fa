/**
 * Keeps a fork or a replacement from repeating a tool's write unnoticed. A model may word the same request differently,
 * and only a person can tell that from a new request. The task applies this rule to steps, because code calls them
 * too: see `core/delegation/repeated-calls.ts`.
 */
import type { Rule } from './types';
import { countsAsWrite } from './writes';

const MAY_REPEAT = { asks: 'always', mayRepeat: true } as const;

export const reuseInReplacement: Rule = ({ replaced }) =>
  replaced?.hasResult ? { kind: 'reuse', reason: 'replacement' } : undefined;

export const askInReplacement: Rule = ({ replaced }) =>
  replaced && { kind: 'ask', reason: 'replacement', terms: MAY_REPEAT };

export const askInFork: Rule = ({ rights, wasUsedBeforeFork, isOriginalOpen }) =>
  (wasUsedBeforeFork && rights.effect !== 'read') || (isOriginalOpen && countsAsWrite(rights))
    ? { kind: 'ask', reason: 'fork', terms: MAY_REPEAT }
    : undefined;
