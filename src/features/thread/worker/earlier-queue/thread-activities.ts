/** The activities of the workflow that earlier releases have started. Its turns take their places among the claims. */
import { log } from '@temporalio/activity';
import type { BeginTurn, BeginTurnRequest } from '../../../../core/thread/turn';
import { Transcript, TurnRecords } from '../../../../storage/thread/thread-store';
import { ThreadQueue } from '../../client/thread-queue';
import { makeTurnInput } from '../../client/turn-input';
import { advanceThread } from '../advance-thread';
import { beginTurn } from '../begin-turn';
import type { TurnDependencies } from '../dependencies';
import { endTurn } from '../end-turn';

export async function beginEarlierTurn(
  request: BeginTurnRequest,
  dependencies: TurnDependencies,
): ReturnType<BeginTurn> {
  const { artifacts } = dependencies;
  const { key, turn } = request;
  const records = new TurnRecords(artifacts, turn);
  const [isOpen, sent] = await Promise.all([records.isOpen(), records.message.read()]);
  if (sent === undefined) log.error(`The message of ${turn} is not in this worker's artifact store`);
  if (!isOpen || sent === undefined) return null;
  const place = await takePlace(new ThreadQueue(dependencies, key), turn);
  if (place === 'unlisted') return 'waits';
  if (place === 'behind') {
    await advanceThread(key, dependencies);
    return 'queued';
  }
  const state = await new Transcript(artifacts, key).state(request.ended);
  const start = await beginTurn(
    request,
    await makeTurnInput(dependencies, request, sent, state),
    dependencies,
  );
  if (start === 'waits') return start;
  return start.kind === 'started' ? start.task : null;
}

export async function endEarlierTurn(turn: string, dependencies: TurnDependencies): Promise<number> {
  const { key, ended = 0 } = (await endTurn(turn, dependencies)) ?? {};
  if (key === undefined) return ended;
  const queue = new ThreadQueue(dependencies, key);
  if ((await queue.read()).items.some(({ claim }) => claim !== undefined)) await queue.wake();
  return ended;
}

/** A turn that a new client has sent too stays `behind` until its own task has ended it. */
async function takePlace(queue: ThreadQueue, turn: string): Promise<'first' | 'behind' | 'unlisted'> {
  for (;;) {
    const { items, turns, last, ended } = await queue.finishImport();
    // The memo lacks a turn until the workflow task that has accepted it is recorded.
    if (!turns.includes(turn)) return 'unlisted';
    if (last?.items.some((item) => item.turn === turn))
      return turns[0] === turn && items[0]?.claim === undefined ? 'first' : 'behind';
    await queue.claims.add(last, () => ({ items, ended }));
  }
}
