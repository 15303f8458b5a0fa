/** The rows of a preview: one per effect. Only their keys and fates are stored. */

/** One effect of a selected task, turn or batch. */
export interface EffectRow {
  /** Identifies the effect and its preview. Letter case does not matter. */
  readonly id: string;
  /** Id of the task, turn or batch that is undone as a whole. */
  readonly run: string;
  /** Id of the job or the row that had the effect. Absent if that was the run itself. */
  readonly task?: string;
  /** In ms since 1970. */
  readonly time: number;
  readonly tenant?: string;
  /** The owner of the thread. Otherwise `user.id`, `user` or `userId` in the task's context. */
  readonly user?: string;
  readonly thread?: string;
  /** Name of the tool or the agent. `knowledge`, `remember`, `forget` and `workspace` are changes to Cadre's own data. */
  readonly tool: string;
  /** Absent if it was not recorded, or has been erased. */
  readonly input?: unknown;
  /** The result of the undo for this effect. */
  readonly outcome: 'undone' | 'stays';
  /** The reason why it stays. */
  readonly reason?: string;
}

/** Stored previews have these keys, so only add some. */
const STAY_REASONS = {
  noCompensate: 'it has no `compensate`',
  skipped: 'a person has skipped its undo',
  interrupted: 'it was stopped, and may have run',
  threw: 'it failed, and may have had an effect',
  shared: 'it belongs to the task that was forked',
  irreversible: 'removals, logs and grow-only types are not undone',
  laterFiles: 'a later turn has changed files too',
  pivot: 'its task has passed its pivot',
  tooLarge: 'its row is too large for a task',
  expired: 'its task has expired, or its records are lost',
  running: 'its task still runs',
  leftAlone: 'its task is left alone',
} as const;

/** `compensated`: the undo runs its `compensate`. `restored`: it takes back a change to knowledge or files. */
export type Fate = 'compensated' | 'restored' | keyof typeof STAY_REASONS;

/** The stored part of a run's rows: their fates by their keys, in the order of the rows. */
export type RunRows = readonly (readonly [key: string, fate: Fate])[];

export const ROW_KEY_LENGTH = 12;

export function isUndone(fate: Fate): fate is 'compensated' | 'restored' {
  return fate === 'compensated' || fate === 'restored';
}

export function outcomeOf(fate: Fate): Pick<EffectRow, 'outcome' | 'reason'> {
  return isUndone(fate) ? { outcome: 'undone' } : { outcome: 'stays', reason: STAY_REASONS[fate] };
}

/** The prefix keeps a spreadsheet from reading the id as a number, a date or a formula. */
export function effectId(token: string, key: string): string {
  return `effect-${token}-${key}`;
}

/** Returns the token of the first preview and the key of the row. Returns undefined if `id` is not the id of a row. */
export function parseEffectId(id: string): { readonly token: string; readonly key: string } | undefined {
  const [, token, key] = /^effect-([0-9a-f]{20})-([0-9a-f]{12})$/.exec(id.trim().toLowerCase()) ?? [];
  return token === undefined || key === undefined ? undefined : { token, key };
}
