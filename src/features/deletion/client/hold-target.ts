/** Takes the hold for a survey's target, and checks that nothing has started since that survey. */
import { type HoldMemo, isHold, takeHold } from '../../../client/deletion-hold';
import { type Run, describeRun } from '../../../client/workflow-runs';
import { canDelete } from '../../../storage/owner-folder';
import { Claims } from '../../../storage/thread/claims';
import { writeDeletionMark } from '../../../storage/thread/deletion-mark';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import type { Family } from './read-family';
import type { Inventory } from './survey';
import { isStartedTask } from './task-kinds';

const READS_AT_ONCE = 16;

/** Returns undefined if a workflow with the target's id is open, or has started since the survey. */
export async function holdTarget(client: BatchClient, inventory: Inventory): Promise<Run | undefined> {
  const { temporal, cadre } = client;
  const { id, latest } = inventory.families[0] as Family;
  const memo = await makeHoldMemo(client, inventory);
  const now = await describeRun(temporal, id);
  // The server may just have removed the hold of an earlier deletion.
  const isUnchanged = now?.runId === latest?.runId || (now === undefined && isHold(latest, cadre));
  return isUnchanged ? takeHold(temporal, cadre, id, memo) : undefined;
}

/** Shows the deletion in the list of a thread's owner. Call this only when the deletion can no longer be refused. */
export async function markTarget({ artifacts }: BatchClient, { listing }: Inventory): Promise<void> {
  if (listing !== undefined && canDelete(artifacts)) await writeDeletionMark(artifacts, listing);
}

/** Returns a sentence about a message, resume or fork that the survey has not seen, or undefined if there is none. */
export async function findNewWork(
  { temporal, artifacts }: BatchClient,
  { id, claimed, absent }: Inventory,
): Promise<string | undefined> {
  const last = claimed && (await new Claims(artifacts, claimed.key).readLast());
  if (last?.epoch !== claimed?.last?.epoch || last?.number !== claimed?.last?.number)
    return `${id} has started again`;
  const runs = await mapConcurrently(absent, READS_AT_ONCE, (one) => describeRun(temporal, one));
  const started = runs.find((run) => run !== undefined);
  return started && `${started.id} has started`;
}

async function makeHoldMemo({ artifacts }: BatchClient, { listing, families }: Inventory): Promise<HoldMemo> {
  const isListed = listing !== undefined && (await artifacts.recall(listing)) !== undefined;
  const resumedChildren = families
    .slice(1)
    .filter(({ generations }) => generations.length > 1 && generations[0]?.some(isStartedTask))
    .map(({ id }) => id);
  return { ...(isListed && { listing }), resumedChildren };
}
