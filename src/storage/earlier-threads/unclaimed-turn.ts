import type { ArtifactStore } from '../artifact-store';
import { Transcript, TurnRecords } from '../thread/thread-store';
import { type ThreadActivity, readOpenTurn } from '../thread/thread-activity';

/** Returns the running first turn of a thread without claims, as earlier releases store it. Takes a listing. */
export async function findUnclaimedTurn(
  artifacts: ArtifactStore,
  key: string,
): Promise<Pick<ThreadActivity, 'at' | 'opening'> | undefined> {
  const turns: string[] = [];
  for await (const turn of new Transcript(artifacts, key).listTurns()) turns.push(turn);
  const begun = turns.map(async (turn) =>
    (await new TurnRecords(artifacts, turn).readProgress()).hasBegun ? readOpenTurn(artifacts, turn) : [],
  );
  const [running] = (await Promise.all(begun)).flat();
  return running && { at: running.at, opening: running.message };
}
