import type { MaximumCost, Shortfall } from '../../core/budget/account';
import type { ModelUsage } from '../../core/budget/usage';
import type { CallTrace } from '../telemetry/call-trace';
import type { PromptMessage } from '../../core/prompts/prompt-message';

/** Call of a model or a tool, for {@link RecordedCalls}. */
export interface Call<Result> {
  readonly kind: 'model' | 'tool';
  /** `provider/model`, or the name of the tool. */
  readonly name: string;
  /**
   * JSON with everything that the result depends on, but without secrets. Its hash is part of the record's
   * name.
   */
  readonly request: unknown;
  /**
   * Identifies a call of a model like a call of a tool: by its request and its position among identical calls.
   * Set it if calls may come in another order in the next attempt. Default: absent.
   */
  readonly unordered?: true;
  /**
   * Maximum cost of the call, which is reserved in the budgets first. The call fails with BudgetReached if it
   * does not fit. Default: nothing is reserved, so the call is never refused, and its actual cost is charged
   * afterwards. Amounts are rounded up; negative amounts throw AgentOutputInvalid.
   */
  readonly reserves?: MaximumCost;
  /**
   * Returns a smaller amount to reserve if `asked` does not fit into a budget. Undefined if the call cannot
   * do with less. `short.later` is true if `asked` may fit once other calls have ended. Default: the call
   * cannot do with less.
   */
  readonly reservesLess?: (asked: MaximumCost, short: Shortfall) => MaximumCost | undefined;
  /** Makes the call. `reserved` is its reserved cost. The result must be JSON. Errors are not recorded. */
  readonly run: (reserved?: MaximumCost) => Promise<Result>;
  /**
   * Returns the actual cost. Default: none. Amounts are rounded up; negative amounts throw
   * AgentOutputInvalid.
   */
  readonly usageOf?: (result: Result) => ModelUsage;
  /**
   * Returns true if a call that failed with this error certainly cost nothing. Default for tools: true unless
   * the attempt was aborted. Default for models: true if the provider rejected the request or never received
   * it.
   */
  readonly unpaid?: (error: unknown) => boolean;
  /** Returns the messages to show for this call. They are not part of its key. Default: none. */
  readonly messages?: () => readonly PromptMessage[];
  /** Adds attributes to the span of the call. False: the call has no span and no metrics. Default: absent. */
  readonly trace?: CallTrace<Result> | false;
}

/**
 * Recorded calls of models and tools: `context.calls`. Only agents that run a step and agents of the leader
 * can use them.
 */
export interface RecordedCalls {
  /**
   * Makes a call and records its result. If an earlier attempt has recorded the same call, returns that
   * result instead. Make calls of models in the same order in each attempt, because they are identified by
   * their number and request. They may run in parallel. Calls of tools are identified by their name, their
   * request and their position among identical calls.
   *
   * Throws the errors of `run`, BudgetReached before anything is sent, and ArtifactsUnavailable if the store
   * cannot be reached.
   */
  run<Result>(call: Call<Result>): Promise<Result>;
  /** Used by Cadre's model agents. Absent if the calls cannot be steered. */
  progress?(): Promise<CallProgress>;
}

export interface CallProgress {
  /** Agent under whose name the calls are recorded. */
  readonly agent: string;
  /** True if an earlier attempt has recorded the next call of a model, or a later one. */
  readonly isReplaying: boolean;
}
