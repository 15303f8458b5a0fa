/**
 * Stores and reads the changes that the steps of one task pass on. Each step adds a bounded amount, and a worker reads
 * each artifact once, so storage and reads grow linearly with the steps.
 */
import type { ArtifactReference, Stored } from '../../core/values/stored';
import type { ReplacedKeys } from '../../core/task/causes';
import type {
  Change,
  ChangeChunk,
  EarlierExecutions,
  LearnedStep,
  StepChanges,
} from '../../core/task/step-changes';
import { referenceOf } from '../../storage/artifact-path';
import type { ArtifactStore } from '../../storage/artifact-store';
import { CachedValues } from '../../storage/cached-values';
import { ownerOfRoot } from '../../storage/owner-folder';
import { store } from '../../storage/stored-values';
import { mapConcurrently } from '../../util/map-concurrently';

export const READS_AT_ONCE = 16;
/** The steps that a step lists, and the changes in a chunk. A cold read needs one round trip for each such block. */
const BLOCK = 16;
/** A longer list is an artifact, which all steps of a parallel round share. */
export const LIST_INLINE_BYTES = 4096;

/** A step with its changes. `artifact`: the hash of those. */
export interface CompletedStep extends Omit<LearnedStep, 'changes'>, StepChanges {
  readonly artifact: string;
}

export class LearnedSteps {
  private readonly values: CachedValues;

  /** `root`: the task that owns the artifacts. */
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly root: string,
  ) {
    this.values = new CachedValues(artifacts, root);
  }

  /** Returns the steps of another task, such as the one that has started a row. */
  ofTask(root: string): LearnedSteps {
    return new LearnedSteps(this.artifacts, root);
  }

  /** Returns `latest` and all steps before them with their changes, in the order of their completion. */
  async read(latest: readonly LearnedStep[]): Promise<CompletedStep[]> {
    return mapConcurrently(await this.list(latest, 0), READS_AT_ONCE, async ({ changes, ...order }) => ({
      ...(await this.load<StepChanges>(changes)),
      ...order,
      artifact: changes.artifact,
    }));
  }

  /** Returns the steps of earlier executions that still stand, in the order of their completion. */
  async readEarlier(
    earlier: EarlierExecutions | undefined,
  ): Promise<(CompletedStep & { readonly skipsUsers: boolean })[]> {
    const dropped = new Set(earlier?.dropped);
    const all = await mapConcurrently(earlier?.executions ?? [], 1, async ({ latest, skipsUsers }) => {
      const steps = await this.read(await this.load(latest));
      return steps.map((step) => ({ ...step, skipsUsers: skipsUsers === true }));
    });
    return all.flat().filter(({ at }) => !dropped.has(at));
  }

  /** Returns `latest` and all that they follow. */
  async readReplaced(latest: readonly ArtifactReference[]): Promise<ReplacedKeys[]> {
    const found = new Map<string, ReplacedKeys>();
    const open = [...latest];
    // The loop also visits the references that it adds.
    for (const reference of open) {
      if (found.has(reference.artifact)) continue;
      const replaced = await this.load<ReplacedKeys>(reference);
      found.set(reference.artifact, replaced);
      open.push(...replaced.follows);
    }
    return [...found.values()];
  }

  /** Returns the fields with which the changes of a step lead to the steps that it saw. */
  async link(latest: readonly LearnedStep[]): Promise<Pick<StepChanges, 'recent'>> {
    const from = Math.floor(startOf(latest) / BLOCK) * BLOCK;
    return {
      recent: { from, steps: await store(this.artifacts, await this.list(latest, from), LIST_INLINE_BYTES) },
    };
  }

  /** Stores a caller's changes for one owner as a chain of chunks, and returns the last. `changes` must not be empty. */
  async handOver(changes: readonly Change[]): Promise<ArtifactReference> {
    let previous: ArtifactReference | undefined;
    for (let start = 0; start < changes.length; start += BLOCK)
      previous = await this.storeOnce({
        changes: changes.slice(start, start + BLOCK),
        ...(previous && { previous }),
      });
    return previous as ArtifactReference;
  }

  /** Inverse of {@link handOver}. */
  async receive(chains: readonly ArtifactReference[]): Promise<Change[]> {
    const read = async (last: ArtifactReference | undefined): Promise<Change[]> => {
      if (last === undefined) return [];
      const { changes, previous } = await this.load<ChangeChunk>(last);
      return [...(await read(previous)), ...changes];
    };
    return (await Promise.all(chains.map(read))).flat();
  }

  /** Returns the steps from the position `until` on. */
  async list(latest: readonly LearnedStep[], until: number): Promise<LearnedStep[]> {
    const steps = new Map(latest.map((step) => [step.at, step]));
    let listed = latest;
    for (let known = startOf(latest); known > until;) {
      // The earliest step that saw everything before `known` reaches back furthest.
      const [next] = listed.filter(({ saw }) => saw >= known).sort((a, b) => a.saw - b.saw);
      if (next === undefined) break;
      const { earlier = [], recent } = await this.load<StepChanges>(next.changes);
      listed = recent === undefined ? earlier : await this.load(recent.steps);
      for (const step of listed) steps.set(step.at, step);
      known = recent?.from ?? 0;
    }
    return [...steps.values()].filter(({ at }) => at >= until).sort((a, b) => a.at - b.at);
  }

  load<Value>(stored: Stored<Value>): Promise<Value> {
    return this.values.load(stored);
  }

  private async storeOnce(chunk: ChangeChunk): Promise<ArtifactReference> {
    const expected = await referenceOf(Buffer.from(JSON.stringify(chunk)));
    // The tasks of tests have the same root, but different stores.
    const isStored = ownerOfRoot(this.root) !== undefined && this.values.has(expected);
    const reference = isStored ? expected : ((await store(this.artifacts, chunk, 0)) as ArtifactReference);
    this.values.keep(reference, chunk);
    return reference;
  }
}

/** Returns the position from which `latest` has all steps. */
function startOf(latest: readonly LearnedStep[]): number {
  return Math.max(0, ...latest.map(({ saw }) => saw));
}
