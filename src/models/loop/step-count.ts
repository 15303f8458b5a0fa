/** The default and the range of `maxSteps`. */
export const DEFAULT_STEPS = 20;
export const STEPS_RANGE = [1, 10_000] as const;
