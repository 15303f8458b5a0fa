/** Passes unfinished work on with a handoff. The stored conversation carries it, so the task's state has only a reference. */
import type { AgentContext } from '../../activities/agent-context';
import type { Stored } from '../../core/values/stored';
import { load, store } from '../../storage/stored-values';
import type { EndedCall } from '../../storage/transcript/entries';
import type { OpenWrites } from './open-writes';

/** Stored data, so only add fields. */
export interface HandedWork {
  /** The open writes and the completed ones after them. Their `answer` is negative, so they precede all new calls. */
  readonly calls: readonly EndedCall[];
  /** Present if the workspace has conflict markers. */
  readonly hasConflicts?: true;
}

interface HandedField {
  readonly openWork?: Stored<HandedWork>;
}

type Context = Pick<AgentContext, 'conversation' | 'artifacts'>;

/** Returns the field for the stored conversation. It is empty, and nothing is stored, if no work is open. */
export async function storeHandedWork(
  { artifacts }: Context,
  { open, completed }: OpenWrites,
  hasConflicts: boolean,
): Promise<HandedField> {
  if (open.length === 0 && !hasConflicts) return {};
  const sorted = [...open, ...completed].toSorted((one, other) => one.answer - other.answer);
  const end = (sorted.at(-1)?.answer ?? 0) + 1;
  const calls = sorted.map(({ warnings: _warnings, ...call }) => ({ ...call, answer: call.answer - end }));
  return { openWork: await store(artifacts, { calls, ...(hasConflicts && { hasConflicts }) }, 0) };
}

export function hasHandedWork({ conversation }: Context): boolean {
  return (conversation as HandedField | undefined)?.openWork !== undefined;
}

/** Throws ArtifactMissing. */
export async function readHandedWork({ conversation, artifacts }: Context): Promise<HandedWork> {
  const stored = (conversation as HandedField | undefined)?.openWork;
  return stored === undefined ? { calls: [] } : load(artifacts, stored);
}
