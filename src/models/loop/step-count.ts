/** The defaults and the range of `maxSteps`. */
export const DEFAULT_STEPS = 100;
/** The default of a `ToolLoopAgent`, as in the AI SDK. */
export const SDK_AGENT_STEPS = 20;
/** The default that steps of 0.8.0 and earlier have stored. Such a step keeps it. */
export const EARLIER_DEFAULT_STEPS = 20;
export const STEPS_RANGE = [1, 10_000] as const;
