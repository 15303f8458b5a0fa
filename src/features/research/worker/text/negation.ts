/** Matches words that negate a statement. */
export const NEGATION = /\b(?:not|never|no|none|nobody|cannot|without|neither|nor|\w+n['’]t)\b/i;
