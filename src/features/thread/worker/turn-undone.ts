/** Records the start and the end of an ended turn's undo, so that its messages show it and later turns mention it. */
import { lastState } from '../../../client/task/last-state';
import { describeResumes } from '../../../client/task/undo-status';
import type { UndoRequest } from '../../../core/thread/records';
import type { TurnUndone } from '../../../core/thread/turn';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { describeEffects, readAnswerParts } from '../client/turn-effects';
import type { TurnDependencies } from './dependencies';
import { endTurn } from './end-turn';
import { continueRequest } from './undo-turns';

export function turnUndoneActivity(dependencies: TurnDependencies): TurnUndone {
  const { temporal, artifacts } = dependencies;
  return async ({ turn, compensations, savesUndone, isStart }) => {
    const records = new TurnRecords(artifacts, turn);
    const start = await records.start.read();
    if (start?.kind !== 'started') return;
    const transcript = new Transcript(artifacts, start.key);
    const { undoRequestsSeen = 0 } = start.state;
    const readRequests = async (): Promise<UndoRequest[]> =>
      (await transcript.readUndoRequests(undoRequestsSeen)).filter(({ turns }) => turns.includes(turn));
    if (isStart) {
      const isKnown = (await readRequests()).length > 0 || (await records.undone.read()) !== undefined;
      if (!isKnown) await transcript.addUndoRequest({ turns: [turn] }, undoRequestsSeen);
      return;
    }
    // A terminated turn has no entry until its thread is opened, and the entry names its calls.
    if (await records.isOpen()) await endTurn(turn, dependencies);
    const undo = (await describeResumes(temporal, turn)).at(-1)?.workflowId ?? turn;
    const state = {
      ...(await lastState(temporal, undo)),
      compensations,
      ...(savesUndone && { savesUndone, takenBack: true as const }),
    };
    await records.undone.write(
      await describeEffects(state, await readAnswerParts(artifacts, turn), artifacts),
    );
    await transcript.addUndone(turn);
    // The requests are read last. An edit that adds one later finds the record above, and starts the next undo.
    for (const request of await readRequests()) await continueRequest(request, dependencies);
  };
}
