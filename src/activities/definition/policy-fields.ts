import type { Duration } from '@temporalio/common';
import { CadreError } from '../../core/errors/failures';
import { msToNumber } from '../../core/time/sdk-time';

/** Returns a duration of an agent's policy in ms. Throws PolicyInvalid, which names the field. */
export function milliseconds(agent: string, field: string, value: Duration): number {
  const result = durationMs(value);
  if (Number.isFinite(result)) return result;
  throw new CadreError(
    'PolicyInvalid',
    `Expected \`policy.${field}\` of agent "${agent}" to be milliseconds or a duration such as '30s', got ${JSON.stringify(value)}`,
  );
}

/** Returns a duration in ms, or NaN if it is invalid. */
export function durationMs(value: Duration): number {
  try {
    return typeof value === 'number' ? value : msToNumber(value);
  } catch {
    return Number.NaN;
  }
}

/** Throws PolicyInvalid for an unknown field, because a misspelt setting would have no effect. */
export function refuseUnknown(agent: string, of: string, given: object, known: readonly string[]): void {
  const unknown = Object.keys(given).find((field) => !known.includes(field));
  if (unknown === undefined) return;
  throw new CadreError(
    'PolicyInvalid',
    `Expected \`${of}\` of agent "${agent}" to have only ${known.join(', ')}, got \`${unknown}\``,
  );
}
