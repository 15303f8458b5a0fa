/** Finds the turns and jobs of a thread in its records. */
import { turnHookId } from '../../../core/hooks/hook-names';
import { jobOfTask } from '../../../core/thread/job';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { canDelete } from '../../../storage/owner-folder';
import { Claims } from '../../../storage/thread/claims';
import { Imports } from '../../../storage/thread/imports';
import { JobList } from '../../../storage/thread/job-list';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { EarlierTurns } from './earlier-records/earlier-turns';
import type { Footprint } from './footprint';
import { type Lookup, type LookupSources, searchAll, trustIndex } from './lookup';

export interface ThreadParts {
  /** Includes replaced, refused and imported turns. */
  readonly turns: readonly string[];
  /** The turns that may have a task, and the jobs. */
  readonly tasks: readonly string[];
  readonly jobs: readonly string[];
  /** The lookup of each turn and job that has begun. */
  readonly lookups: ReadonlyMap<string, Lookup>;
  readonly earlier: EarlierTurns;
  /** The turns that ended with an answer, and the workflows of `onTurnEnd`. They need no resume. */
  readonly completed: ReadonlySet<string>;
  readonly hasEndedTurns: boolean;
}

const READS_AT_ONCE = 16;

/** Adds the artifacts of the transcript to `footprint`. `known`: the turns in the workflow of earlier releases. */
export async function readThreadParts(
  sources: LookupSources,
  key: string,
  known: Iterable<string>,
  footprint: Footprint,
): Promise<ThreadParts> {
  const { artifacts } = sources.client;
  const transcript = new Transcript(artifacts, key);
  const entries = await transcript.readEntries(0, (await transcript.state(0)).ended);
  for (const { state, ...entry } of entries) {
    const shared = state.history.blocks.filter((block) => !('record' in block));
    footprint.addArtifacts([entry, state.handoff, state.delegates, shared]);
  }
  const turns = new Set([...entries.map(({ turn }) => turn), ...known]);
  for await (const turn of transcript.listTurns()) turns.add(turn);
  // An importer may have died after it has stored messages, and before their entries.
  const claim = await new Claims(artifacts, key).readLast();
  for (const { turn } of await new Imports(artifacts, key).readStaged(claim)) turns.add(turn);
  const imported = new Set(entries.flatMap(({ turn, messages }) => (messages[0]?.imported ? turn : [])));
  const begun = new Map<string, { readonly isIndexed: boolean }>();
  await mapConcurrently([...turns], READS_AT_ONCE, async (turn) => {
    const start = await new TurnRecords(artifacts, turn).start.read();
    if (start?.kind === 'started') begun.set(turn, { isIndexed: start.isIndexed === true });
  });
  const sent = [...turns].filter((turn) => begun.has(turn) || !imported.has(turn));
  const jobs = await new JobList(artifacts, key).read();
  for (const { id, turn } of jobs) {
    const origin = begun.get(turn);
    if (origin !== undefined) begun.set(id, origin);
  }
  const search = searchAll(sources);
  // Only a store that can delete can list an index.
  const lookup = canDelete(artifacts) ? trustIndex(sources.catalog) : search;
  const earlier = new EarlierTurns(begun, search);
  const answered = entries.filter(({ outcome }) => 'output' in outcome).map(({ turn }) => turn);
  return {
    turns: [...turns],
    tasks: [...sent, ...jobs.map(({ id }) => id)],
    jobs: jobs.map(({ id }) => id),
    lookups: new Map([...begun.keys()].map((id) => [id, earlier.has(id) ? earlier.lookup : lookup])),
    earlier,
    completed: new Set([...answered, ...sent.map((turn) => turnHookId(turn))]),
    hasEndedTurns: entries.length > imported.size,
  };
}

/** Returns false for a turn or a job that its thread has lost in a restore of the store. */
export async function isInThread(artifacts: ArtifactStore, id: string): Promise<boolean> {
  const { key, job } = jobOfTask(id) ?? {};
  if (key === undefined) return (await new TurnRecords(artifacts, id).message.read()) !== undefined;
  return (await new JobList(artifacts, key).read()).some((listed) => listed.id === job);
}
