export interface SourceField {
  /** File and line of the user's code that threw the error. Absent if unknown. */
  readonly source?: string;
}
