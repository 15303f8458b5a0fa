import { omitUndefined } from '../../core/values/omit-undefined';
import { isRestrictedWrite } from '../tools/trust';
import type { Rule } from './types';

/**
 * After untrusted text, a write asks a person. It is refused if its agent cannot ask, as in a vote or an undo. A call of a
 * task or of an agent in code is a write, also as a handoff.
 */
export const applyTrust: Rule = ({ kind, name, rights, approval, hasBegun, untrusted }) => {
  if (untrusted === undefined || !isRestrictedWrite(rights)) return undefined;
  if (kind !== 'tool') {
    const { delegateCause: cause } = untrusted;
    // The task asks for a delegate's own approval.
    if (cause === undefined || hasBegun || approval !== undefined) return undefined;
    return { kind: 'ask', reason: 'trust', terms: { asks: 'always', cause } };
  }
  const { origin } = untrusted;
  // A tool that always asks keeps its ordinary question.
  const cause = approval === 'always' ? undefined : untrusted.cause;
  if (approval !== undefined || cause !== undefined || origin === undefined || hasBegun)
    return { kind: 'ask', reason: 'trust', terms: { asks: 'always', ...omitUndefined({ cause }) } };
  return {
    kind: 'refuse',
    reason: 'trust',
    rationale: `The tool ${name} was not run: it may write, and the model had read ${origin}`,
    message: `The tool ${name} is not available any more, since ${origin} was read. Go on without it, and say so.`,
  };
};
