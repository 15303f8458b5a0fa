/** Finds the rehearsal that a repeated command continues. */
import type { AgentLog } from '../../../activities/agent-log';
import type { RecordedCalls } from '../../../activities/calls/call';
import { CadreError } from '../../../core/failures';
import { hashJson } from '../../../util/hash-json';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import { rehearseCall } from '../call/rehearse-call';
import { AnswerStore, READS_AT_ONCE } from '../client/answer-store';
import { type PlannedCall, type RehearsalPlan, RehearsalRecords } from '../client/rehearsal-records';
import { isRunning, stopWorkflows } from '../client/stop-workflows';
import type { RehearsalWork } from './private-team';

type Local = Pick<RehearsalWork, 'source' | 'change'> & { readonly signal: AbortSignal };

/** In ms. It is less than a day, so that a nightly job never continues the previous night's selection. */
const CONTINUES_FOR = 20 * 60 * 60 * 1000;
const ignore = (): void => undefined;
const NO_LOG: AgentLog = { debug: ignore, info: ignore, warn: ignore, error: ignore };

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

/** Checks one answered call per step. A function may read its instructions from a file, which the team's hash lacks. */
async function hasSamePrompts(store: AnswerStore, plan: RehearsalPlan, local: Local): Promise<boolean> {
  const checked = new Set<string>();
  let isSame = true;
  await mapConcurrently(plan.calls, READS_AT_ONCE, async (call) => {
    const step = hashJson({ ...call.ref, call: 0 });
    if (!isSame || call.baseline || checked.has(step)) return;
    const outcome = await store.read(call, 'outcome');
    if (outcome?.kind !== 'rehearsed' || checked.has(step)) return;
    checked.add(step);
    if ((await hashRequest(call, local)) !== outcome.request) isSame = false;
  });
  return isSame;
}

/** Returns the hash of the request that would be sent now. Sends nothing. */
async function hashRequest(
  { ref }: PlannedCall,
  { source, change, signal }: Local,
): Promise<string | undefined> {
  let hash: string | undefined;
  const calls: RecordedCalls = {
    run({ request }) {
      hash = hashJson(request);
      return Promise.reject(new Error('The request is only read'));
    },
  };
  await rehearseCall(source, ref, change, { calls, signal, log: NO_LOG }).catch((error: unknown) => {
    if (hash === undefined) throw error;
  });
  return hash;
}
