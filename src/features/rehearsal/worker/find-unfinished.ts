/** Finds the rehearsal that a repeated command continues. */
import { CadreError } from '../../../core/errors/failures';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import { identifyCall } from '../call/rehearse-call';
import { isSameRequest } from '../call/request-identity';
import { AnswerStore, READS_AT_ONCE } from '../client/answer-store';
import { type RehearsalPlan, RehearsalRecords } from '../client/rehearsal-records';
import { isRunning, stopWorkflows } from '../client/stop-workflows';
import type { RehearsalWork } from './private-team';

type Local = Pick<RehearsalWork, 'source' | 'change'> & { readonly signal: AbortSignal };

/** In ms. It is less than a day, so that a nightly job never continues the previous night's selection. */
const CONTINUES_FOR = 20 * 60 * 60 * 1000;

/** Throws TaskExists if another process runs that rehearsal. */
export async function findUnfinished(
  client: BatchClient,
  prefix: string,
  local: Local,
): Promise<RehearsalPlan | undefined> {
  const records = new RehearsalRecords(client);
  const last = (await records.list()).find(({ id }) => id.startsWith(prefix));
  if (last === undefined || Date.now() - last.startedAt > CONTINUES_FOR) return undefined;
  const { id } = last;
  if ((await records.readEnd(id))?.isFinished) return undefined;
  if (await isRunning(client, id))
    throw new CadreError(
      'TaskExists',
      `Another process runs ${id}. Wait until it has ended. If it was killed on another machine, try again in five minutes`,
    );
  await stopWorkflows(client, id);
  const plan = await records.readPlan(id);
  return plan && (await hasSamePrompts(new AnswerStore(client, plan), plan, local)) ? plan : undefined;
}

/** Checks each answered call. A function may read its instructions from a file, which the team's hash lacks. */
async function hasSamePrompts(store: AnswerStore, plan: RehearsalPlan, local: Local): Promise<boolean> {
  let isSame = true;
  await mapConcurrently(plan.calls, READS_AT_ONCE, async (call) => {
    if (!isSame || call.baseline) return;
    const outcome = await store.read(call, 'outcome');
    if (outcome?.kind !== 'rehearsed') return;
    const now = await identifyCall(local.source, call.ref, local.change, outcome.answer, local.signal);
    if (now === undefined || !isSameRequest(outcome.request, now)) isSame = false;
  });
  return isSame;
}
