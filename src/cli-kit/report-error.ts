import { orLostServer } from '../client/connection/lost-server';
import { ServerError } from '../client/connection/server-error';
import { TaskFailedError, readRecordedMessage } from '../client/task/task-failed-error';
import { type Shortfall, readShortfall } from '../core/budget/account';
import { type FailureType, fixFor, isCadreError } from '../core/errors/failures';
import { isRecord } from '../core/values/json';
import { EXIT } from './exit';
import type { Output } from './output';
import { omitUndefined } from '../core/values/omit-undefined';
import { withEnvFileHint } from '../util/env/env-file';
import { displayMessage } from '../core/naming/display-names';

const UNREACHABLE: ReadonlySet<string> = new Set<FailureType>([
  'ServerUnreachable',
  'AccessDenied',
  'ServerUnavailable',
  'DatabaseInUse',
  'FunctionsUnavailable',
]);
const USAGE: ReadonlySet<string> = new Set<FailureType>([
  'InputInvalid',
  'HistoryFileInvalid',
  'InputTooLarge',
  'GoalEmpty',
  'PlanInvalid',
  'NameInvalid',
  'ConfigInvalid',
  'LedgerNotShared',
  'StoreMismatch',
  'ReleaseOutdated',
  'DocumentsUnreadable',
  'AgentUnknown',
  'PlanMissing',
]);

/** Returns advice that replaces the general advice for a failure, or undefined to keep it. */
export type Advise = (failure: {
  readonly type: string;
  readonly step?: string;
  readonly short: Shortfall | undefined;
}) => string | undefined;

/**
 * Writes an error with its cause and advice, and returns the exit code. The stack is shown only if
 * `CADRE_DEBUG` is set. With `--json`, the fields of `also` are added to the error.
 */
export function reportError(
  thrown: unknown,
  output: Output,
  also: Record<string, unknown> = {},
  advise?: Advise,
): number {
  const error = orLostServer(thrown);
  const { type, message: reason } = describe(error);
  const message = withEnvFileHint(reason);
  const cause = causeOf(error);
  const names = {
    ...textsOf(also, 'task'),
    ...textsOf(cause.details, 'task', 'step'),
    short: shortOf(error),
    undone: isUndone(error),
  };
  const fix =
    advise?.({ ...names, type: cause.type ?? type }) ??
    (error instanceof ServerError ? error.fix : undefined) ??
    fixFor(cause.type ?? type, names) ??
    fixFor(type, names);
  output.fail(displayMessage(message));
  if (fix !== undefined) output.line(`  → ${fix}`);
  const unexpected = fix === undefined && !(error instanceof TaskFailedError);
  if (process.env['CADRE_DEBUG']) output.line(error instanceof Error ? `${error.stack}` : '');
  else if (unexpected) output.line('  → Set CADRE_DEBUG=1 to see the stack trace.');
  const recorded = error instanceof TaskFailedError ? withEnvFileHint(readRecordedMessage(error)) : message;
  output.value({ ...also, error: { type, message: recorded, ...omitUndefined({ fix }) } });
  if (UNREACHABLE.has(type)) return EXIT.unreachable;
  // A task that its workers rejected has failed. Only errors that this process found are usage errors.
  return isCadreError(error) && USAGE.has(type) ? EXIT.usage : EXIT.failed;
}

function describe(error: unknown): { type: string; message: string } {
  if (isCadreError(error) || error instanceof TaskFailedError)
    return { type: error.type, message: error.message };
  return error instanceof Error
    ? { type: error.name, message: error.message }
    : { type: 'Error', message: String(error) };
}

/**
 * Returns the details of an error. For a failed task, also returns the type of the failed step's error, which
 * leads to more specific advice.
 */
function causeOf(error: unknown): { details?: unknown; type?: string } {
  if (isCadreError(error)) return { details: error.details };
  if (!(error instanceof TaskFailedError) || !isRecord(error.details)) return {};
  const { failed } = error.details;
  const { type } = textsOf(isRecord(failed) ? failed['failure'] : undefined, 'type');
  return { details: failed, ...omitUndefined({ type }) };
}

/** Returns the limit and the request that exceeded it, if a budget was reached. */
function shortOf(error: unknown): ReturnType<typeof readShortfall> {
  return isCadreError(error) || error instanceof TaskFailedError ? readShortfall(error.details) : undefined;
}

/** Returns true if the task has undone its steps. */
function isUndone(error: unknown): boolean {
  return (
    error instanceof TaskFailedError &&
    isRecord(error.details) &&
    error.details['compensations'] !== undefined
  );
}

/** Returns those of `fields` that are strings. */
function textsOf<Field extends string>(
  record: unknown,
  ...fields: readonly Field[]
): Partial<Record<Field, string>> {
  const texts: Partial<Record<Field, string>> = {};
  for (const field of fields) {
    const value = isRecord(record) ? record[field] : undefined;
    if (typeof value === 'string') texts[field] = value;
  }
  return texts;
}
