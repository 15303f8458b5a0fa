/** Finds the effects that stay after a turn was stopped or replaced, or has failed. */
import type { CadreClient } from '../../../assembly/cadre-client';
import { describeWorkflow } from '../../../client/task/shared-reads';
import { findUndo } from '../../../client/task/undo-status';
import type { EndedTurn } from '../../../core/thread/records';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { Transcript } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readEffects } from '../../thread/client/turn-effects';
import type { ThreadName } from '../api';
import type { LeftEffects } from '../chat-api';

/** Number of the latest turns that are checked, including replaced ones. */
const TURNS_CHECKED = 20;
const MESSAGES_READ = 10 * TURNS_CHECKED;
const READS_AT_ONCE = 4;

export async function listLeftEffects(client: CadreClient, { id, key }: ThreadName): Promise<LeftEffects[]> {
  const transcript = new Transcript(client.artifacts, key);
  // A turn that ends between the two reads must not count as replaced.
  const { ended } = await transcript.state(0);
  const messages = await client.thread(id).messages({ limit: MESSAGES_READ });
  const shown = new Set(messages.map(({ turn }) => turn));
  const entries = await transcript.readEntries(Math.max(0, ended - TURNS_CHECKED), ended);
  const dropped = entries.filter(({ turn, outcome }) => !shown.has(turn) || 'failure' in outcome);
  return mapConcurrently(dropped, READS_AT_ONCE, async (entry) => ({
    turn: entry.turn,
    isReplaced: !shown.has(entry.turn),
    ...omitUndefined({
      shownAt: entries.find(({ number, turn }) => number >= entry.number && shown.has(turn))?.turn,
    }),
    ...(await readTurn(client, entry)),
  }));
}

async function readTurn(
  client: CadreClient,
  { turn, messages }: EndedTurn,
): Promise<Pick<LeftEffects, 'standing' | 'isUndoing'>> {
  // The effects are read last, so they are final if nothing is running.
  const [task, undo] = await Promise.all([
    describeWorkflow(client.temporal, turn),
    findUndo(client.temporal, turn),
  ]);
  const effects = await readEffects(client, turn, messages.at(-1)?.parts ?? [], false);
  return {
    standing: [...(effects?.standing ?? []), ...(effects?.pending ?? [])],
    isUndoing: task?.status.name === 'RUNNING' || undo?.status === 'running',
  };
}
