/** Describes a call for its span. It has no effect on the call or its record. */
export interface CallTrace<Result> {
  /** Default: `chat` for models, `execute_tool` for tools. */
  readonly operation?: 'embeddings';
  /** Describes the request. */
  readonly request?: () => CallFacts;
  /** Describes the result. */
  readonly result?: (result: Result) => CallFacts;
}

export interface CallFacts {
  /** Span attributes without content. */
  readonly attributes?: Readonly<Record<string, string | number | string[] | undefined>>;
  /** Returns the span attributes that are only captured on request. */
  readonly content?: () => Readonly<Record<string, unknown>>;
  /** Error message of a call whose result records a failure. */
  readonly error?: string | undefined;
}
