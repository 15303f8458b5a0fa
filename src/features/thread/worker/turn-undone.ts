/** Records that a completed turn was undone, so that its messages show it and the next turn mentions it. */
import { lastState } from '../../../client/task/last-state';
import { describeResumes } from '../../../client/task/undo-status';
import type { TurnUndone } from '../../../core/thread/turn';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import type { TurnDependencies } from './dependencies';
import { describeEffects } from './turn-effects';

export function turnUndoneActivity({ temporal, artifacts }: TurnDependencies): TurnUndone {
  return async ({ turn, compensations }) => {
    const records = new TurnRecords(artifacts, turn);
    const start = await records.start.read();
    if (start?.kind !== 'started') return;
    const transcript = new Transcript(artifacts, start.key);
    const entry = await transcript.entry(start.state.ended + 1).read();
    const parts = entry?.turn === turn ? (entry.messages.at(-1)?.parts ?? []) : [];
    const undo = (await describeResumes(temporal, turn)).at(-1)?.workflowId ?? turn;
    const state = { ...(await lastState(temporal, undo)), compensations };
    await records.undone.write(await describeEffects(state, parts, artifacts));
    await transcript.addUndone(turn);
  };
}
