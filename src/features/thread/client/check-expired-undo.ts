import { describeRun } from '../../../client/workflow-runs';
import { CadreError } from '../../../core/errors/failures';
import { countOf } from '../../../core/text/count-of';
import type { EndedTurn, SentText } from '../../../core/thread/records';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { ThreadClient } from './thread-client';
import { describeParts } from './turn-effects';

const READS_AT_ONCE = 8;

/**
 * Checks an edit that asks to undo turns whose histories have expired. Throws UndoRefused if one of them had steps with
 * a compensation, and emits a process warning for other calls. `ended`: a lower bound for the number of ended turns.
 */
export async function checkExpiredUndo(
  { temporal, artifacts }: ThreadClient,
  key: string,
  ended: number,
  message: SentText,
): Promise<void> {
  if (message.undo === undefined) return;
  const entries = await listTurnsToUndo(new Transcript(artifacts, key), ended, message);
  const found = await mapConcurrently(entries, READS_AT_ONCE, async (entry) => {
    const { turn, messages, isUndoable } = entry;
    const { standing } = describeParts(messages.flatMap(({ parts }) => parts));
    const mayHaveEffects = isUndoable || (standing.length > 0 && !messages[0]?.imported);
    if (!mayHaveEffects || (await describeRun(temporal, turn))) return [];
    return (await new TurnRecords(artifacts, turn).undone.read()) === undefined ? [entry] : [];
  });
  const undoable = found.flat().find(({ isUndoable }) => isUndoable);
  if (undoable !== undefined)
    throw new CadreError(
      'UndoRefused',
      `The edit cannot undo ${undoable.turn}, because its history has expired. Reverse its effects by hand and send the edit without \`undo\`, or send a new message`,
      { details: { field: 'undo' } },
    );
  const expired = found.flat().map(({ turn }) => turn);
  if (expired.length === 0) return;
  process.emitWarning(
    `An edit cannot undo ${countOf(expired.length, 'turn')} whose history has expired. The effects of these turns remain: ${expired.join(', ')}`,
    { code: 'CADRE_UNDO_EXPIRED' },
  );
}

/** Returns the ended turns of the conversation that `undo` covers, newest first. */
async function listTurnsToUndo(
  transcript: Transcript,
  ended: number,
  { replaces, undo }: SentText,
): Promise<EndedTurn[]> {
  const entries: EndedTurn[] = [];
  for await (const entry of transcript.conversation((await transcript.state(ended)).ended, READS_AT_ONCE)) {
    entries.push(entry);
    if (entry.messages.some(({ role, id }) => role === 'user' && (undo === true || id === replaces)))
      return entries;
  }
  return [];
}
