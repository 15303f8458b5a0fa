/** A place in the manual of the last release that no longer works, on purpose. */
export interface ManualBreak {
  /** `compiles` for an error of the compiler, and `runs` for a command whose output differs. */
  readonly check: 'compiles' | 'runs';
  /** The start of the reported problem: `PAGE:LINE:`, and for a command also ` $ COMMAND`. */
  readonly at: string;
  /** Text of the changelog's line that gives the upgrade step. */
  readonly changelog: string;
}

/** Empty this list when `LAST_RELEASE` changes. */
export const MANUAL_BREAKS: readonly ManualBreak[] = [
  { check: 'runs', at: 'docs/guides/testing.md:199: $ npx jest', changelog: 'Jest needs a line in' },
  { check: 'runs', at: 'docs/guides/testing.md:324: $ npx jest returns', changelog: 'Jest needs a line in' },
  { check: 'runs', at: 'docs/guides/five-patterns.md:413: $ npx jest', changelog: 'Jest needs a line in' },
  {
    check: 'runs',
    at: 'docs/guides/trust.md:87: $ npx tsx review.mts',
    changelog: 'The text of a question about a tool',
  },
  {
    check: 'runs',
    at: 'docs/guides/choosing.md:81: $ cadre run ask --way delegation',
    changelog: 'The output of a model agent is trusted',
  },
  {
    check: 'runs',
    at: 'docs/guides/required-work.md:57: $ cadre run holiday --id sold-out',
    changelog: 'The message of `WorkIncomplete` and some warnings advise',
  },
  {
    check: 'runs',
    at: 'docs/guides/tools.md:72: $ cadre run trip --city Rome',
    changelog: 'The check makes up to three more short model calls',
  },
  {
    check: 'runs',
    at: 'docs/guides/long-agents.md:60: $ cadre run audit --id yearly',
    changelog: 'Breakpoints no longer count as tokens',
  },
  {
    check: 'runs',
    at: 'docs/guides/people.md:65: $ cadre inbox',
    changelog: "`cadre inbox`, `cadre answer` and `cadre chat` print a question's card",
  },
];
