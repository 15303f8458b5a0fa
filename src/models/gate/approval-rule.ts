import type { Rule } from './types';

/** Asks if the program has given the tool or the delegate an `approval`. */
export const askByApproval: Rule = ({ approval }) =>
  approval && { kind: 'ask', reason: 'approval', terms: { asks: approval, hasApproval: true } };
