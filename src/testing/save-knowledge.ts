/** The knowledge of tests without a server: one `Replica` replaces the replicas of all agents. */
import { randomUUID } from 'node:crypto';
import { Memory } from '../activities/crdt/memory';
import { saveTask, takeBackSaves } from '../activities/crdt/remember';
import type { SaveDependencies } from '../activities/crdt/save';
import type { Applied } from '../core/crdt/replicas/replica-state';
import type { Replicas } from '../core/crdt/replicas/replicas';
import { CadreError, type FailureInfo, type FailureType } from '../core/errors/failures';
import { type RememberOutcome, type RememberRequest, takeBackRequest } from '../core/crdt/saving/memory';
import type { SaveSelection } from '../core/crdt/saving/saves';
import type { TaskState } from '../core/event-log/state';
import { omitUndefined } from '../core/values/omit-undefined';
import type { Replica } from '../knowledge/replica';
import type { ArtifactStore } from '../storage/artifact-store';

export function memoryOf(replica: Replica): Memory {
  return new Memory(replicasOf(replica));
}

/** Saves the team's changes in `team`, and those of users in `artifacts`. */
export class LocalSaves {
  private readonly dependencies: SaveDependencies;

  constructor(team: Replica, artifacts: ArtifactStore) {
    // One agent at a time, so that the entries have the same order in each run.
    this.dependencies = { agents: new Map(), artifacts, replicas: replicasOf(team), agentsAtOnce: 1 };
  }

  /** `startedAt`: the start of the task, in ms since 1970. */
  async save(
    steps: Pick<
      RememberRequest,
      'agents' | 'undone' | 'earlier' | 'replaced' | 'restored' | 'spare' | 'rowSaves'
    >,
    isCompleted: boolean,
    startedAt?: number,
  ): Promise<RememberOutcome> {
    const completed = isCompleted ? { completion: { startedAt: Infinity } } : {};
    const { agents, undone, earlier, replaced, restored, spare, rowSaves } = steps;
    const request = {
      root: randomUUID(),
      task: '',
      agents,
      ...omitUndefined({ undone, earlier, replaced, restored, spare, rowSaves, startedAt }),
      ...completed,
    };
    const outcome = (await saveTask(this.dependencies, request)) as RememberOutcome;
    if (outcome.failed !== undefined) throw toError(outcome.failed.failure);
    return outcome;
  }

  async takeBack(state: TaskState, selected: SaveSelection): Promise<void> {
    const request = takeBackRequest(state, selected);
    if (request === undefined) return;
    for (let from = 0; ;) {
      const outcome = await takeBackSaves(this.dependencies, { ...request, from });
      if ('notTakenBack' in outcome) throw toError(outcome.notTakenBack);
      if ('takenBack' in outcome) return;
      from = outcome.from ?? 0;
    }
  }
}

function replicasOf(replica: Replica): Replicas {
  const applied = new Map<string, Applied>();
  const ignore = (): Promise<void> => Promise.resolve();
  return {
    async remember(_member, message) {
      applied.set(message.id, { id: message.id, reversals: replica.applyMessage(message) });
    },
    confirm: (_member, id) => Promise.resolve(applied.get(id)),
    catchUp: ignore,
    ensure: ignore,
    hasLeft: () => Promise.resolve(false),
    read: () =>
      Promise.resolve({ replica: replica.id, left: false, seen: replica.seen, delta: replica.delta() }),
    report: () => Promise.resolve(undefined),
  };
}

function toError({ type, message }: FailureInfo): CadreError {
  return new CadreError(type as FailureType, message);
}
