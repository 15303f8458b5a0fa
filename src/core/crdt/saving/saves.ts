/**
 * Selects the saves of knowledge that a task must take back.
 *
 * 1. A save has one *target*: the replica of an agent, the knowledge of a tenant, or the memory of a user. It leaves a
 *    *receipt* in the artifact store, with the operations that take it back.
 * 2. A save that fails waits for a person. If a replica is full, the task fails instead, unless it has passed its pivot
 *    or may continue with a larger budget.
 */
import { isDiscarded } from '../../delegation/call-tree';
import type { FailureInfo, FailureType } from '../../errors/failures';
import type { Save } from './save-state';
import { type TaskState, isUnwinding } from '../../event-log/state';

/** The name under which a person resolves a failed save, in place of a step's id. */
export const SAVE_STEP = 'knowledge';

const USER_PREFIX = 'user:';
const TENANT_PREFIX = 'tenant:';

/** The saves to take back. `maps`: the ids of the steps. */
export interface SaveSelection {
  readonly saves: readonly Save[];
  readonly maps: readonly string[];
}

export function userTarget(key: string): string {
  return `${USER_PREFIX}${key}`;
}

/** Returns the key of a user, or undefined for any other target. */
export function userOfTarget(target: string): string | undefined {
  return target.startsWith(USER_PREFIX) ? target.slice(USER_PREFIX.length) : undefined;
}

export function tenantTarget(tenant: string): string {
  return `${TENANT_PREFIX}${tenant}`;
}

/** Returns the name of a tenant, or undefined for any other target. */
export function tenantOfTarget(target: string): string | undefined {
  return target.startsWith(TENANT_PREFIX) ? target.slice(TENANT_PREFIX.length) : undefined;
}

export function hasSaves({ saves, rowSaves }: TaskState): boolean {
  return (saves ?? rowSaves) !== undefined;
}

export function isKnowledgeFull({ type }: FailureInfo): boolean {
  return type === ('KnowledgeFull' satisfies FailureType);
}

/** Selects everything, for the undo of a completed task. */
export function selectAll({ saves = [], rowSaves = {} }: TaskState): SaveSelection {
  return { saves, maps: Object.keys(rowSaves) };
}

/** Selects the maps that a task has given up before it completes. */
export function selectGivenUp(state: TaskState): SaveSelection {
  return { saves: [], maps: selectAll(state).maps.filter((step) => isDiscarded(state, step)) };
}

/**
 * Selects what a task must not leave behind if it fails with `reason`: the saves of its maps, and the part of a failed
 * save that belongs to users, to undone steps or to an agent that has refused the rest.
 */
export function selectAfterFailure(state: TaskState, reason: FailureInfo): SaveSelection {
  const { saves, maps } = selectAll(state);
  const { saving, compensations = [] } = state;
  const isVoid = ({ target, coauthors = [] }: Save): boolean =>
    userOfTarget(target) !== undefined ||
    !saving?.done.includes(target) ||
    compensations.some(({ agent }) => agent === target || coauthors.includes(agent));
  if (mayContinue(state, reason)) return { saves: [], maps: [] };
  return { saves: saving ? saves.filter(isVoid) : [], maps };
}

/** Returns true if a task that fails with `reason` can be resumed, and so keeps all its saves. */
export function mayContinue(state: TaskState, reason: FailureInfo): boolean {
  return reason.type === ('BudgetReached' satisfies FailureType) && !isUnwinding(state);
}
