/** Passes unfinished work on with a handoff. The stored conversation carries it, so the task's state has only a reference. */
import type { AgentContext } from '../../activities/agent-context';
import type { Stored } from '../../core/values/stored';
import { load, store } from '../../storage/stored-values';
import type { CallExcerpt, EndedCall } from '../../storage/transcript/ended-call';
import { type StoredCall, decodeCall, encodeCall } from '../../storage/transcript/stored-call';
import type { OpenWrites } from './open-writes';

/** Stored data, so only add fields. */
export interface HandedWork<Call = EndedCall> {
  /** The open writes and the completed calls after them. Their `answer` is negative, so they precede all new calls. */
  readonly calls: readonly Call[];
  /** Present if the workspace has conflict markers. */
  readonly hasConflicts?: true;
}

interface HandedField {
  readonly openWork?: Stored<HandedWork<StoredCall>>;
}

type Context = Pick<AgentContext, 'conversation' | 'artifacts'>;

/** Returns the field for the stored conversation. It is empty, and nothing is stored, if no work is open. */
export async function storeHandedWork(
  { artifacts }: Context,
  { open, completed }: OpenWrites,
  hasConflicts: boolean,
): Promise<HandedField> {
  if (open.length === 0 && !hasConflicts) return {};
  // A call that has repaired one write must not repair a second one after the handoff.
  const spent = completed.map(({ excerpt, ...call }): EndedCall => {
    const { fields: _fields, ...shown } = excerpt as CallExcerpt;
    return { ...call, input: '', excerpt: shown };
  });
  const sorted = [...open, ...spent].toSorted((one, other) => one.answer - other.answer);
  const end = (sorted.at(-1)?.answer ?? 0) + 1;
  const calls = sorted.map(({ warnings: _warnings, ...call }) =>
    encodeCall({ ...call, answer: call.answer - end }),
  );
  return { openWork: await store(artifacts, { calls, ...(hasConflicts && { hasConflicts }) }, 0) };
}

export function hasHandedWork({ conversation }: Context): boolean {
  return (conversation as HandedField | undefined)?.openWork !== undefined;
}

/** Throws ArtifactMissing. */
export async function readHandedWork({ conversation, artifacts }: Context): Promise<HandedWork> {
  const stored = (conversation as HandedField | undefined)?.openWork;
  if (stored === undefined) return { calls: [] };
  const work = await load(artifacts, stored);
  return { ...work, calls: work.calls.map(decodeCall) };
}
