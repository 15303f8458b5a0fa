/**
 * Reads the knowledge that a step sees, and stores the step's changes.
 *
 * 1. In a task that shares knowledge, the first read is recorded in the task's folder. All attempts use that record.
 * 2. In other tasks, each attempt reads again. Only the version of a user's knowledge is recorded, so the task
 *    keeps no copy of it.
 */
import { type ReplicaJson, ReplicaState } from '../../core/crdt/replica';
import { applySteps } from '../../core/crdt/step-operations';
import { type Envelope, idempotencyKey } from '../../core/attempt/envelope';
import { valueAt } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ArtifactReference, Stored } from '../../core/values/stored';
import type { ActOutcome } from '../../core/task/activity-payloads';
import type {
  Change,
  ChangesReference,
  LearnedStep,
  StepChanges,
  UserVersion,
} from '../../core/task/step-changes';
import type { ArtifactStore } from '../../storage/artifact-store';
import { userKey } from '../../storage/knowledge/user-key';
import { UserStore } from '../../storage/knowledge/user-store';
import { ownerFolder, ownerOfRoot } from '../../storage/owner-folder';
import { fromRecord, toRecord } from '../../storage/record-list';
import { keepFiles } from '../../storage/store-file';
import { load, store } from '../../storage/stored-values';
import { digest } from '../../util/digest';
import { type AttemptScope, teamOf } from '../attempt/scope';
import { UNSAVED, type View } from './knowledge-draft';
import { LIST_INLINE_BYTES, LearnedSteps } from './learned-steps';
import type { KnowledgeSource } from './learning';
import { usesEarlierLayout } from '../../storage/compat/earlier-layout';

export interface StepKnowledgeOptions {
  readonly scope: Pick<AttemptScope, 'namespace' | 'taskQueue'>;
  /** The step whose first read counts. For a tool with `compensate`, that is its caller. */
  readonly envelope: Envelope;
  /** See `ActRequest.learned`. */
  readonly learned: readonly LearnedStep[] | undefined;
  readonly artifacts: ArtifactStore;
  /** Reads the team's knowledge. See `Memory.read`. */
  readonly readTeam: (onBehind: (member: string) => void) => Promise<ReplicaState>;
}

/** The record of a step's first read. */
interface FirstRead extends Omit<Saved, 'replica'> {
  readonly saved?: Stored<ReplicaJson>;
  readonly learned?: readonly LearnedStep[];
  /** Replaces a long `learned`. */
  readonly storedLearned?: Stored<readonly LearnedStep[]>;
}

interface Saved {
  readonly replica: ReplicaState;
  readonly version?: UserVersion;
  /** The name of a replica that had not processed its messages in time. */
  readonly behind?: string;
}

interface Opened extends View {
  readonly version: UserVersion | undefined;
  readonly behind: string | undefined;
}

const INLINE_BYTES = 4096;

export class StepKnowledge implements KnowledgeSource {
  readonly seesUnsaved: boolean;
  readonly steps: LearnedSteps;
  /** The name of the replica if the step has read it before it had processed its messages. */
  behind: string | undefined;
  private readonly versions = new Map<string, UserVersion | undefined>();

  constructor(private readonly options: StepKnowledgeOptions) {
    this.seesUnsaved = options.learned !== undefined;
    this.steps = new LearnedSteps(options.artifacts, options.envelope.root);
  }

  findUser(field: string): string {
    const { scope, envelope } = this.options;
    const id = typeof field === 'string' ? valueAt(envelope.context, field.split('.')) : undefined;
    return userKey(
      { ...teamOf(scope), tenant: envelope.tenant, field, id },
      `\`${field}\` in the task's \`context\``,
    );
  }

  async open(user: string | undefined): Promise<View> {
    const opened = await (this.seesUnsaved ? this.openFixed(user) : this.openLatest(user));
    if (user !== undefined) this.versions.set(user, opened.version);
    this.behind ??= opened.behind;
    return opened;
  }

  /** Returns the changes as the step's outcome has them. */
  async store(changes: readonly Change[], inlineMaximum: number): Promise<ActOutcome['knowledge']> {
    if (changes.length === 0) return undefined;
    const { artifacts, learned } = this.options;
    // Knowledge outlives the task.
    await keepFiles(artifacts, changes);
    const keys = new Set(changes.flatMap(({ user }) => user ?? []));
    if (keys.size === 0 && learned === undefined) return store(artifacts, changes, inlineMaximum);
    const users: Record<string, UserVersion> = {};
    for (const key of keys) {
      if (!this.versions.has(key)) await this.open(key);
      users[key] = this.versions.get(key) ?? { lastWrite: 0 };
    }
    const links = learned && (await this.steps.link(learned));
    const all: StepChanges = { changes, users, ...(links && { ...links, savesInOrder: true }) };
    const stored = (await store(artifacts, all, 0)) as ArtifactReference;
    const reference: ChangesReference = {
      ...stored,
      holds: 'changes',
      ...(keys.size > 0 && { hasUsers: true }),
    };
    return reference;
  }

  private async readSaved(user: string | undefined): Promise<Saved> {
    const { artifacts, readTeam } = this.options;
    if (user !== undefined) return new UserStore(artifacts, user).read();
    let behind: string | undefined;
    const replica = await readTeam((member) => (behind = member));
    return { replica, ...omitUndefined({ behind }) };
  }

  private async openLatest(user: string | undefined): Promise<Opened> {
    const { replica, version, behind } = await this.readSaved(user);
    const first = version && (await this.recordOnce(user, () => Promise.resolve({ version })));
    return { saved: replica, current: replica, version: first?.version, behind };
  }

  private async openFixed(user: string | undefined): Promise<Opened> {
    const { artifacts, learned: latest = [] } = this.options;
    const first = await this.recordOnce(user, async () => {
      const { replica, ...read } = await this.readSaved(user);
      const saved = await store(artifacts, replica.toJSON(), INLINE_BYTES);
      const list = await store(artifacts, latest, usesEarlierLayout() ? Infinity : LIST_INLINE_BYTES);
      return { saved, ...('value' in list ? { learned: list.value } : { storedLearned: list }), ...read };
    });
    const saved = ReplicaState.read(first.saved && (await load(artifacts, first.saved)));
    const learned = await this.steps.read(
      await this.steps.load(first.storedLearned ?? { value: first.learned ?? [] }),
    );
    const steps = learned.map(({ at, saw, made, users }) => {
      const isDeleted = user !== undefined && users?.[user]?.deletedAt !== first.version?.deletedAt;
      return { at, saw, operations: isDeleted ? [] : made.filter((change) => change.user === user) };
    });
    const current = saved.copy(UNSAVED);
    applySteps(current, steps, Date.now());
    return { saved, current, version: first.version, behind: first.behind };
  }

  /** Tasks of tests have no folder, and their saved knowledge does not change while they run. */
  private async recordOnce(user: string | undefined, read: () => Promise<FirstRead>): Promise<FirstRead> {
    const { artifacts, envelope } = this.options;
    const owner = ownerOfRoot(envelope.root);
    if (owner === undefined) return read();
    const name = `${ownerFolder(owner)}/knowledge/${digest(`${idempotencyKey(envelope)}\n${user ?? ''}`, 32)}`;
    return fromRecord(
      (await artifacts.recall(name)) ?? (await artifacts.record(name, toRecord(await read()))),
    );
  }
}
