import { fixFor, isCadreError } from '../../../core/failures';
import { omitUndefined } from '../../../core/omit-undefined';
import { withEnvFileHint } from '../../../storage/env-file';

/** Result of one check. */
export interface Finding {
  readonly check: string;
  readonly kind: 'ok' | 'warning' | 'failed';
  readonly message: string;
  readonly fix?: string;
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
    const fix = isCadreError(error) ? fixFor(error.type) : undefined;
    const message = withEnvFileHint(error instanceof Error ? error.message : String(error));
    add({ check, kind: 'failed', message, ...omitUndefined({ fix }) });
    return undefined;
  }
}

export function ok(check: string, message: string): Finding {
  return { check, kind: 'ok', message };
}
