/**
 * The answers that people have given to one step. The task's state has the latest ones. Before the step asks again,
 * it moves them to the task's folder if they have grown large, so the number of questions has no limit.
 *
 * 1. The state drops answers only with the event of a question, and they are durable before that question is asked.
 * 2. The state has the id of the stored answers. A step that starts again from a new state does not find them.
 */
import { jsonBytes } from '../../core/values/json';
import type { GivenAnswer } from '../../core/task/questions';
import type { ArtifactStore } from '../../storage/artifact-store';
import { ownerFolder, ownerOfRoot } from '../../storage/owner-folder';
import { fromRecord, toRecord } from '../../storage/records/record-list';
import { digest } from '../../util/digest';

/** About 12 approvals. The answers of 200 steps then fit into the state of a task. */
const INLINE_MAXIMUM_BYTES = 2 * 1024;

export interface StepAnswersOptions {
  readonly artifacts: ArtifactStore;
  readonly root: string;
  readonly step: string;
  /** The answers in the task's state. */
  readonly answers: readonly GivenAnswer[];
  /** The id of the stored answers, if the step has any. */
  readonly storedAnswers?: string | undefined;
  /** Number of times that a person chose to retry the step. */
  readonly resolutions?: number | undefined;
}

export class StepAnswers {
  constructor(private readonly options: StepAnswersOptions) {}

  /** True if the task's state lacks some answers. */
  get hasStored(): boolean {
    return this.options.storedAnswers !== undefined;
  }

  /** True if the answers must leave the task's state with the next question. */
  get areLarge(): boolean {
    return jsonBytes(this.options.answers) > INLINE_MAXIMUM_BYTES;
  }

  findInState(name: string, hash: string): GivenAnswer | undefined {
    return this.options.answers.find((one) => one.name === name && one.hash === hash);
  }

  async findInStore(hash: string): Promise<GivenAnswer | undefined> {
    const { artifacts } = this.options;
    const record =
      (await artifacts.recall(this.nameRecord('answered', hash))) ??
      (await artifacts.recall(this.nameRecord('expired', hash)));
    return record && fromRecord<GivenAnswer>(record);
  }

  /** Stores the answers that the task's state has. Returns the id that replaces them there. */
  async store(): Promise<string> {
    const { artifacts, answers } = this.options;
    await Promise.all(
      answers.map((one) => artifacts.record(this.nameRecord(one.kind, one.hash), toRecord(one))),
    );
    return this.id;
  }

  private get id(): string {
    const { storedAnswers, root, step, answers } = this.options;
    return storedAnswers ?? digest(JSON.stringify([root, step, answers]), 16);
  }

  /** An expiry counts only until a person retries the step, which then asks again. */
  private nameRecord(kind: GivenAnswer['kind'], hash: string): string {
    const { root, resolutions = 0 } = this.options;
    const owner = ownerOfRoot(root);
    const name = `answers/${this.id}/${kind === 'expired' ? `${hash}-expired-${resolutions}` : hash}`;
    return owner === undefined ? name : `${ownerFolder(owner)}/${name}`;
  }
}
