/** Workflow that runs one call of a hook. */
export const HOOK_WORKFLOW = 'cadreHook';

/** Activities of the hooks. A worker registers only those that its configuration has. */
export const HOOK_ACTIVITIES = {
  onQuestion: 'cadreOnQuestion',
  onEnd: 'cadreOnEnd',
  onTurnEnd: 'cadreOnTurnEnd',
} as const;
/** Activity that records a hook that has run out of attempts. */
export const HOOK_FAILED_ACTIVITY = 'cadreHookFailed';

export type HookName = keyof typeof HOOK_ACTIVITIES;

/** Memo of the workflow of `onTurnEnd`: the key of its thread. */
export const TURN_HOOK_MEMO = 'hookOfThread';

/** Returns the id of the workflow that calls `onTurnEnd` for `turn`. */
export function turnHookId(turn: string): string {
  return `${HOOK_WORKFLOW}.${turn}`;
}
