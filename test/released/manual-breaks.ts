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
  {
    check: 'compiles',
    at: 'docs/reference/define-config.md:8:',
    changelog: '`defineConfig` and the option `embedded` are removed',
  },
  {
    check: 'runs',
    at: 'docs/guides/tools.md:72: $ cadre run trip',
    changelog: 'Cadre makes one more model call',
  },
  {
    check: 'runs',
    at: 'docs/guides/mcp.md:74: $ cadre run locate',
    changelog: 'An MCP session belongs to one task or thread',
  },
  {
    check: 'runs',
    at: 'docs/guides/required-work.md:176: $ cadre run report',
    changelog: 'An equal write runs twice only if a person agrees',
  },
  {
    check: 'runs',
    at: 'docs/guides/serverless.md:52: $ cadre build lambda',
    changelog: '`cadre build lambda` now writes the runtime `nodejs26.x`',
  },
];
