import { MICRO, totalOf } from '../../../../core/budget/usage';
import type { RowResult } from '..';

/** Returns a result as one line of JSON Lines, with its line end. `more`: further fields. */
export function resultLine(result: RowResult, more: object = {}): string {
  const { row, id, usage } = result;
  const { tokens, microUsd } = totalOf(usage);
  const fields = {
    row,
    ...(id === undefined ? {} : { id }),
    ...('firstRow' in result ? { firstRow: result.firstRow } : {}),
    ...('outdated' in result ? { outdated: result.outdated } : {}),
    ...(result.kind === 'failed'
      ? { failure: result.failure }
      : { result: result.output, warnings: result.warnings }),
    ...(usage.length === 0 ? {} : { tokens, cost: microUsd / MICRO }),
    ...more,
  };
  return `${JSON.stringify(fields)}\n`;
}
