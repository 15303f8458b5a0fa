import { omitUndefined } from '../../core/values/omit-undefined';
import { isRestrictedWrite } from '../tools/trust';
import type { Rule } from './types';

/** After untrusted text, a write asks a person. It is refused if its agent cannot ask, as in a vote or an undo. */
export const applyTrust: Rule = ({ kind, name, rights, approval, hasBegun, untrusted }) => {
  if (kind !== 'tool' || untrusted === undefined || !isRestrictedWrite(rights)) return undefined;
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
