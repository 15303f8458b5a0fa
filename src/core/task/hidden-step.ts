/**
 * A completed step whose work was given up. Another step does not see it in the rounds `from` to before `until`.
 * Histories store this type, so only add fields.
 */
export interface HiddenStep {
  readonly at: number;
  readonly from: number;
  readonly until?: number;
}
