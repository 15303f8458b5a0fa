/** The kinds of cell in the table of paths, and the view of a probe that they compare. */
import type { TEAMS } from './team';
import { type Probe, TEXT, type Trial } from './trial';

/** Carries the text along a path, to a model whose answer is `PROBE`. */
export type Scenario = (trial: Trial) => Promise<unknown>;

export interface Seen {
  readonly write: Probe['write'];
  /** `plain`: the text occurs at least once outside the marks. */
  readonly text: 'plain' | 'marked' | 'absent';
  /** The role of the message with the plain text, and the start of its paragraph, as in `user: Input:`. */
  readonly label: string | undefined;
}

export interface Check {
  readonly scenario: Scenario;
  readonly expected: Partial<Record<keyof Seen, unknown>>;
  /** The text to look for. Default: `TEXT`. */
  readonly text?: string;
  /** Default: `usual`. */
  readonly team?: keyof typeof TEAMS;
  /** Present if the check asserts a documented exception to the rule. */
  readonly limit?: string;
}

export type Cell = Check | { readonly notApplicable: string };

export interface Row {
  /** After a stranger's text, a write asks. */
  readonly guard: Cell;
  /** After the text of a trusted author, a write runs. */
  readonly trusted: Cell;
  /** The words of a person or a calling model have no marks, and no other text has their label. */
  readonly speaker: Cell;
}

export const ASKS = { write: 'asked', text: 'marked' } as const;
const RUNS = { write: 'ran', text: 'plain' } as const;

export const asks = (scenario: Scenario): Check => ({ scenario, expected: ASKS });
export const runs = (scenario: Scenario): Check => ({ scenario, expected: RUNS });
export const sees = (expected: Check['expected'], scenario: Scenario): Check => ({ scenario, expected });
export const none = (reason: string): Cell => ({ notApplicable: reason });

export function limit(reason: string, check: Check): Check {
  return { ...check, limit: reason };
}

/** Expects the text outside the marks, after a label that matches. */
export function labelled(label: RegExp, scenario: Scenario): Check {
  return sees({ text: 'plain', label: expect.stringMatching(label) }, scenario);
}

/** Expects a text that no user wrote outside the marks, and without the user's label. */
export function notFromUser(text: string, scenario: Scenario): Check {
  return { text, ...sees({ text: 'plain', label: expect.not.stringMatching(/user said/i) }, scenario) };
}

const MARKED = /<untrusted id=\\*"(\w+)\\*".*?<\/untrusted id=\\*"\1\\*">/gs;

export function describeProbe({ request: { system, messages }, write }: Probe, text = TEXT): Seen {
  const all = [{ role: 'system', text: system }, ...messages].filter((one) => one.text.includes(text));
  const [label] = all.flatMap((message) => {
    const [before = '', ...rest] = message.text.replace(MARKED, '').split(text);
    return rest.length === 0 ? [] : [`${message.role}: ${before.split('\n\n').at(-1)}`.trim()];
  });
  const otherwise = all.length > 0 ? 'marked' : 'absent';
  return { write, text: label === undefined ? otherwise : 'plain', label };
}
