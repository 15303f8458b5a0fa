import type { Provenance } from '../../core/task/author';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ToolRun } from '../tools/tool-run';

/** Returns the facts about the authors of a call's input that its agent cannot know. `trusted`: the call's option. */
export function describeProvenance(
  { trust }: ToolRun,
  addresses: readonly string[],
  trusted?: boolean,
): Provenance | undefined {
  const onlyReceipts = (trust.hasOnlyReceipts && trusted === undefined) || undefined;
  if (addresses.length === 0) return onlyReceipts && { onlyReceipts };
  return omitUndefined({ onlyReceipts, addresses });
}
