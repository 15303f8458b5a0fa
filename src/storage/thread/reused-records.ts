/** Decides which late records of a deleted thread must stay, because a new thread with the same id uses them. */
import { turnId } from '../../core/thread/turn';
import type { ArtifactStore } from '../artifact-store';
import { Claims } from './claims';
import { Imports } from './imports';
import { Transcript, TurnRecords, transcriptFolder, turnFolder } from './thread-store';

interface DeletedThread {
  readonly key: string;
  readonly epoch: string | undefined;
  readonly isHeld: boolean;
}

export async function findReusedRecords(
  artifacts: ArtifactStore,
  { key, epoch, isHeld }: DeletedThread,
  late: readonly string[],
): Promise<string[]> {
  const folder = transcriptFolder(key);
  const own = new Set(late);
  const others = new Set<string>();
  for await (const { name } of artifacts.listRecords?.(folder) ?? []) if (!own.has(name)) others.add(name);
  const last = await new Claims(artifacts, key).readLast();
  const claim = last?.epoch === epoch ? undefined : last;
  if (claim === undefined && (isHeld || others.size === 0))
    return findNeededListings(artifacts, folder, late);

  const transcript = new Transcript(artifacts, key);
  const staged = await new Imports(artifacts, key).readStaged(claim);
  const entries = await transcript.readEntries(0, (await transcript.state(0)).ended);
  const ended = entries.filter(({ number }) => !own.has(`${folder}/${number}`));
  const turns = new Set([...(claim?.items ?? []), ...staged, ...ended].map(({ turn }) => turn)).add(
    turnId(key, ''),
  );

  async function isReused(name: string): Promise<boolean> {
    const [, turn] = /(?:^|\/)turns\/([^/]+)/.exec(name) ?? [];
    if (turn !== undefined)
      return (
        turns.has(turn) ||
        others.has(`${folder}/turns/${turn}`) ||
        !(await new TurnRecords(artifacts, turn).isOpen())
      );
    // Files, blocks, the owner and the tenants have the same names in both threads. They are deleted with the new one.
    if (!name.startsWith(`${folder}/`)) return true;
    const path = name.slice(folder.length + 1);
    if (['owner', 'tenants', 'claims/first'].includes(path) || path.startsWith('blocks/')) return true;
    if (path.startsWith('answer-ids/')) return true;
    if (path === `imports/${claim?.imported?.id}`) return true;
    // A numbered list must not get a gap.
    return others.has(name.replace(/(?<=\/)\d+$/, (number) => String(Number(number) + 1)));
  }

  const reused: string[] = [];
  for (const name of late) if (await isReused(name)) reused.push(name);
  return reused;
}

/** Returns the listings of messages that an earlier request has stored. An interrupted deletion finds those by them. */
async function findNeededListings(
  artifacts: ArtifactStore,
  folder: string,
  late: readonly string[],
): Promise<string[]> {
  const needed: string[] = [];
  for (const name of late.filter((one) => one.startsWith(`${folder}/turns/`))) {
    const message = `${turnFolder(name.slice(name.lastIndexOf('/') + 1))}/message`;
    if (!late.includes(message) && (await artifacts.recall(message)) !== undefined) needed.push(name);
  }
  return needed;
}
