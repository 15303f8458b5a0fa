/** Describes how the calls of a caller differ from the recorded ones. */
import type { CallRecord } from '../../core/delegation/types';
import { CadreError } from '../../core/errors/failures';
import { canonicalJson, shownJson } from '../../core/values/json';
import { type Step, stepActor } from '../../core/task/plan';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';

/** Returns the error for a caller that made the calls `added` instead of `missing`. `otherwise`: what it did if it made none. */
export async function codeChanged(
  who: string,
  missing: CallRecord,
  added: readonly Step[],
  artifacts: ArtifactStore,
  otherwise = 'it no longer makes this call',
): Promise<CadreError> {
  const same = added.find((step) => stepActor(step) === missing.agent);
  const [other] = added;
  let difference = other === undefined ? otherwise : `it now calls ${stepActor(other)}`;
  if (same !== undefined) {
    const before = missing.input && (await load(artifacts, missing.input));
    difference = firstDifference(before, same.input, 'input') ?? 'its `id` or `instruction` has changed';
  }
  return new CadreError(
    'CodeChanged',
    `${who} does not repeat its call "${missing.id}" (${missing.agent}): ${difference}`,
  );
}

function firstDifference(before: unknown, now: unknown, path: string): string | undefined {
  if (canonicalJson(before) === canonicalJson(now)) return undefined;
  if (typeof before === 'object' && typeof now === 'object' && before !== null && now !== null) {
    for (const key of Object.keys({ ...before, ...now })) {
      const inner = firstDifference(Reflect.get(before, key), Reflect.get(now, key), `${path}.${key}`);
      if (inner !== undefined) return inner;
    }
  }
  return `\`${path}\` was ${shownJson(before)} and is now ${shownJson(now)}`;
}
