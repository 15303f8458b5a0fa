/** The context and the tenant of a task. They reach all its activities and child tasks. */
import { CadreError, inputInvalid } from '../errors/failures';
import { isJson, isRecord, jsonBytes } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import { localPathOf } from '../values/stored-folder';

/**
 * Data from the caller of a task, such as the signed-in user. Declare its fields once per project:
 * `declare module 'cadre' { interface TaskContext { user: User } }`.
 */
export interface TaskContext {}

export interface TaskScope {
  /** JSON object of up to 2 KiB for all agents, tools and child tasks. Cadre never adds it to a prompt. */
  readonly context?: TaskContext;
  /**
   * The customer that the task runs for. Selects the knowledge and `tenantBudget`, sets the fairness key and groups costs.
   * The name has 1 to 64 letters, digits, `.`, `:`, `@`, `_` or `-`, and starts with a letter or digit.
   */
  readonly tenant?: string;
}

/** The fields of a scope as the code of agents, tools and tasks gets them. */
export interface ScopeFields {
  /** The `context` with which the task was started. An empty object if there is none. */
  readonly context: TaskContext;
  /** The `tenant` with which the task was started. */
  readonly tenant?: string;
}

/** The history stores the context once per step. */
export const CONTEXT_MAXIMUM_BYTES = 2048;

type Candidate = { readonly context?: unknown; readonly tenant?: unknown };

/** Temporal's fairness keys have up to 64 bytes. */
export function isTenant(value: unknown): value is string {
  return typeof value === 'string' && /^[A-Za-z0-9][\w.:@-]{0,63}$/.test(value);
}

/** Checks the fields `context` and `tenant`, and returns them. Throws InputInvalid or InputTooLarge. */
export function readScope({ context, tenant }: Candidate): TaskScope {
  if (tenant !== undefined && !isTenant(tenant)) {
    const expected = '1 to 64 letters, digits, ".", ":", "@", "_" or "-", starting with a letter or digit';
    throw inputInvalid('`tenant`', expected, tenant);
  }
  return omitUndefined({ context: context === undefined ? undefined : readContext(context), tenant });
}

function readContext(candidate: unknown): TaskContext {
  const bytes = sizeOf(candidate);
  if (bytes !== undefined && bytes > CONTEXT_MAXIMUM_BYTES) {
    throw new CadreError(
      'InputTooLarge',
      `The context is ${bytes} bytes; the limit is ${CONTEXT_MAXIMUM_BYTES}. Pass ids, and load the data in the agent`,
    );
  }
  if (bytes === undefined || !isRecord(candidate) || !isJson(candidate))
    throw inputInvalid(
      '`context`',
      'an object of JSON values, without dates, functions or classes',
      candidate,
    );
  return copyOf(candidate);
}

/** Returns undefined for a cycle or a bigint. */
function sizeOf(candidate: unknown): number | undefined {
  try {
    return jsonBytes(candidate);
  } catch {
    return undefined;
  }
}

function copyOf(context: object): TaskContext {
  const refuseLocal = (field: string, value: unknown): unknown => {
    if (localPathOf(value) === undefined) return value;
    throw inputInvalid(`\`${field}\` in \`context\``, 'the result of `storeFolder`', 'a local folder');
  };
  return JSON.parse(JSON.stringify(context, refuseLocal)) as TaskContext;
}

/** Returns the scope of `own`. A missing field comes from `parent`. */
export function scopeOf(own: TaskScope, parent: TaskScope = {}): TaskScope {
  return omitUndefined({ context: own.context ?? parent.context, tenant: own.tenant ?? parent.tenant });
}

/** Copies the context, so that code that changes it affects no other step. */
export function scopeFields({ context, tenant }: TaskScope): ScopeFields {
  return { context: copyOf(context ?? {}), ...omitUndefined({ tenant }) };
}

/** Returns the workflow option that sets the fairness key. Activities, children and later runs inherit it. */
export function fairnessOf({ tenant }: TaskScope): { priority?: { fairnessKey: string } } {
  return tenant === undefined ? {} : { priority: { fairnessKey: tenant } };
}
