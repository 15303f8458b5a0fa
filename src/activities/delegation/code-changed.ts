/** Describes how the calls of a caller differ from the recorded ones. */
import type { CallRecord } from '../../core/delegation/types';
import { CadreError } from '../../core/errors/failures';
import { canonicalJson, shownJson } from '../../core/values/json';
import { type Step, stepActor } from '../../core/task/plan';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';
import { countOf } from '../../core/text/count-of';
import { type CallPair, storeChanges } from './call-pairs';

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
  if (same !== undefined) difference = await describeDifference(missing, same, artifacts);
  return new CadreError('CodeChanged', `${formatMissing(who, missing)}: ${difference}`);
}

/** Returns the error for a caller that has only reworded calls. A person can accept its `changes`. */
export async function callsReworded(
  who: string,
  pairs: readonly [CallPair, ...CallPair[]],
  artifacts: ArtifactStore,
): Promise<CadreError> {
  const [{ record, step }] = pairs;
  const difference = await describeDifference(record, step, artifacts);
  const others = pairs.length === 1 ? '' : `. It has also changed ${countOf(pairs.length - 1, 'other call')}`;
  const details = { changes: await storeChanges(pairs, artifacts) };
  return new CadreError('CodeChanged', `${formatMissing(who, record)}: ${difference}${others}`, { details });
}

/** Returns the error for a caller that would run the old form of an accepted call a second time. */
export function callRepeated(who: string, { id, agent }: CallRecord): CadreError {
  return new CadreError(
    'CodeChanged',
    `${who} would repeat the accepted call "${id}" (${agent}) with its old input, so the new code may have added a call before it. Deploy the earlier code again. If the second call is intended, give it another \`id\``,
  );
}

function formatMissing(who: string, { id, agent }: CallRecord): string {
  return `${who} does not repeat its call "${id}" (${agent})`;
}

async function describeDifference(record: CallRecord, step: Step, artifacts: ArtifactStore): Promise<string> {
  const before = record.input && (await load(artifacts, record.input));
  return firstDifference(before, step.input, 'input') ?? 'its `id` or `instruction` has changed';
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
