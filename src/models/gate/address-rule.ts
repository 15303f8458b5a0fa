import { omitUndefined } from '../../core/values/omit-undefined';
import type { Rule } from './types';

/** After untrusted text, `fetchTool` asks before it sends an address that a model has written. It may carry data. */
export const guardAddress: Rule = ({ name, approval, hasBegun, untrusted, hasNewAddress }) => {
  if (!hasNewAddress || hasBegun || untrusted === undefined) return undefined;
  // A tool that always asks keeps its ordinary question.
  const cause = approval === 'always' ? undefined : untrusted.cause;
  if (untrusted.cause !== undefined)
    return { kind: 'ask', reason: 'address', terms: { asks: 'always', ...omitUndefined({ cause }) } };
  const rationale = `The call of ${name} did not run, because a model wrote its address after untrusted text`;
  return {
    kind: 'refuse',
    reason: 'address',
    rationale,
    message: `${rationale}. Use only addresses that you were given or have read.`,
  };
};
