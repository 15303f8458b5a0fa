import { CadreError, inputInvalid } from '../errors/failures';
import { omitUndefined } from '../values/omit-undefined';
import { parseWhen } from '../time/when';

/** Chooses tasks, turns and batches. A task is selected if it matches every field that is present. */
export interface TaskSelection {
  /** Name of a task of the configuration. Also selects the tasks that have called it. */
  readonly task?: string;
  /** Name of an agent that has run a step of the task. */
  readonly agent?: string;
  readonly tenant?: string;
  /** Name of the deployment whose workers ran the task. Needs `buildId`. */
  readonly deployment?: string;
  readonly buildId?: string;
  /** The earliest start: a duration before now, such as `'2h'`, or a time. A number is in ms since 1970. */
  readonly since?: string | number | Date;
  /** The latest start, in the same forms. */
  readonly until?: string | number | Date;
}

/** A selection after its checks. Its times are in ms since 1970, so it means the same whenever it is used. */
export interface FixedSelection extends Omit<TaskSelection, 'since' | 'until'> {
  readonly since?: number;
  readonly until?: number;
}

export const SELECTION_FIELDS = {
  task: true,
  agent: true,
  tenant: true,
  deployment: true,
  buildId: true,
  since: true,
  until: true,
} as const satisfies Record<keyof TaskSelection, true>;

export const SELECTION_KEYS = Object.keys(SELECTION_FIELDS) as readonly (keyof TaskSelection)[];

/** An earlier number is a time in seconds or a duration, and would select everything. */
const EARLIEST_NUMBER = Date.UTC(2000, 0);

export function isEmptySelection(selection: TaskSelection): boolean {
  return SELECTION_KEYS.every((field) => selection[field] === undefined);
}

/** Checks a selection, and drops all other fields. Throws InputInvalid. `label` names a field in errors. */
export function fixSelection(
  selection: TaskSelection,
  now: number,
  label: (field: keyof TaskSelection) => string = (field) => `\`${field}\``,
): FixedSelection {
  const [task, agent, tenant, deployment, buildId] = (
    ['task', 'agent', 'tenant', 'deployment', 'buildId'] as const
  ).map((field) => readName(label(field), selection[field]));
  if ((deployment === undefined) !== (buildId === undefined))
    throw new CadreError(
      'InputInvalid',
      `Expected ${label('deployment')} and ${label('buildId')} together, got only ${label(deployment ? 'deployment' : 'buildId')}. Pass both: a selection reads no environment variables`,
    );
  const since = readTime(label('since'), selection.since, now);
  const until = readTime(label('until'), selection.until, now);
  if (since !== undefined && until !== undefined && since > until)
    throw new CadreError(
      'InputInvalid',
      `Expected ${label('since')} to be before ${label('until')}, got ${new Date(since).toISOString()} and ${new Date(until).toISOString()}. Swap them: a duration counts back from now`,
    );
  return omitUndefined({ task, agent, tenant, deployment, buildId, since, until });
}

function readName(field: string, value: unknown): string | undefined {
  // An unset shell variable without quotes makes the next flag the value.
  if (value === undefined || (typeof value === 'string' && /^(?!--)\S(?:.*\S)?$/.test(value))) return value;
  throw inputInvalid(field, 'a name (if it comes from a variable, check that the variable is set)', value);
}

function readTime(field: string, value: unknown, now: number): number | undefined {
  if (value === undefined) return undefined;
  // The result must pass these checks again, and no task is older than the limit.
  if (typeof value === 'string') return Math.max(Math.round(parseWhen(field, value, now)), EARLIEST_NUMBER);
  const isTime =
    value instanceof Date || value === 0 || (typeof value === 'number' && value >= EARLIEST_NUMBER);
  const time = isTime ? new Date(value).getTime() : Number.NaN;
  if (!Number.isNaN(time)) return Math.max(time, EARLIEST_NUMBER);
  throw inputInvalid(
    field,
    'a duration such as "2h", a Date, or a time in ISO 8601 or in ms since 1970',
    value,
  );
}
