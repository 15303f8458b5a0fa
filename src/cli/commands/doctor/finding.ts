import { fixFor, isCadreError } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { withEnvFileHint } from '../../../util/env/env-file';
import { splitAdvice } from '../../../storage/postgres/address-advice';

/** Result of one check. */
export interface Finding {
  readonly check: string;
  readonly kind: 'ok' | 'warning' | 'failed';
  readonly message: string;
  readonly fix?: string;
  /** Options of an agent to paste. */
  readonly marks?: string;
}

/** Runs a check. An error becomes a finding. */
export async function attempt<Result>(
  check: string,
  add: (finding: Finding) => void,
  run: () => Promise<Result> | Result,
): Promise<Result | undefined> {
  try {
    return await run();
  } catch (error) {
    // A fix that refers to this command would lead in a circle.
    const fix = isCadreError(error) ? fixFor(error.type)?.replace(/ `cadre doctor` [^.]*\./, '') : undefined;
    const message = withEnvFileHint(error instanceof Error ? error.message : String(error));
    add({ check, kind: 'failed', message, ...omitUndefined({ fix }), ...splitAdvice(message) });
    return undefined;
  }
}

export function ok(check: string, message: string): Finding {
  return { check, kind: 'ok', message };
}
