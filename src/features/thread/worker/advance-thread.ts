/** Starts the first unfinished turn of a thread, and ends the turns whose tasks could not do that themselves. */
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { type ClaimId, DROPPED, ID_TAKEN } from '../../../core/thread/turn-task';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { NoticeDelivery } from './deliver-notices';
import { checkLostTask } from '../client/lost-task';
import { isRunning } from '../client/thread-client';
import { startTurn } from '../client/start-turn';
import { ThreadQueue } from '../client/thread-queue';
import { makeTurnInput } from '../client/turn-input';
import { beginTurn } from './begin-turn';
import type { TurnDependencies } from './dependencies';
import { endTurn } from './end-turn';

/** Returns true if turns still wait, or jobs are open. */
export async function advanceThread(key: string, dependencies: TurnDependencies): Promise<boolean> {
  const queue = new ThreadQueue(dependencies, key);
  const hasOpenJobs = await new NoticeDelivery(queue, dependencies).deliver();
  return (await advanceQueue(queue, dependencies)) || hasOpenJobs;
}

async function advanceQueue(queue: ThreadQueue, dependencies: TurnDependencies): Promise<boolean> {
  for (;;) {
    const { items, last, ended, isHeld } = await queue.read();
    const [first, ...later] = items;
    if (first === undefined || last === undefined) return false;
    if (isHeld) return true;
    const claim = first.claim === undefined ? undefined : { epoch: last.epoch, number: first.claim };
    const fate = claim && (await advanceTurn(queue, { turn: first.turn, claim, ended }, dependencies));
    if (fate !== 'ended') return fate === 'watched' || later.some((item) => item.claim !== undefined);
  }
}

/** Returns `watched` if the turn's task cannot end that turn itself. */
async function advanceTurn(
  { key, claims }: ThreadQueue,
  { turn, claim, ended }: { readonly turn: string; readonly claim: ClaimId; readonly ended: number },
  dependencies: TurnDependencies,
): Promise<'running' | 'watched' | 'ended'> {
  const { temporal, artifacts } = dependencies;
  const records = new TurnRecords(artifacts, turn);
  const checkedAt = performance.now();
  // The start is read first. If the turn has begun and has no task after that, its history has expired.
  const start = await records.start.read();
  const task = await temporal.workflow.getHandle(turn).describe().catch(unlessNotFound);
  const lost = task && start === undefined ? await checkLostTask(temporal, records, task) : undefined;
  if (lost?.isOwn === false) await records.withdraw(ID_TAKEN);
  else if (task !== undefined && isRunning(task)) return lost ? 'watched' : 'running';
  else if (start === undefined && (task === undefined || lost)) {
    const [{ request } = {}, sent, state] = await Promise.all([
      claims.read(claim),
      records.message.read(),
      new Transcript(artifacts, key).state(ended),
    ]);
    if (request !== undefined && sent !== undefined) {
      if (lost === undefined) {
        await startTurn(dependencies, { key, claim, request, sent, state, checkedAt });
        return 'running';
      }
      const input = await makeTurnInput(dependencies, { ...request, key }, sent, state);
      if ((await beginTurn({ key, turn, isRecovered: true }, input, dependencies)) === 'waits')
        return 'watched';
    }
  }
  await records.withdraw(DROPPED);
  if (await records.isOpen()) await endTurn(turn, dependencies);
  return 'ended';
}
