/** The inputs of tasks whose goals are cut off, for a search. Each task is read once. */
import type { CadreClient } from '../../../assembly/cadre-client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import type { TaskSummary } from '../../../client/task/list-tasks';
import { isCadreError } from '../../../core/errors/failures';
import { isRecord, valueAt } from '../../../core/values/json';
import { textOf } from '../../../format/field';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readTaskInput } from '../../batch/client/read-task-input';

/** Numbers of characters that are searched in each field, and in an input. */
const FIELD_MAXIMUM_LENGTH = 2000;
const INPUT_MAXIMUM_LENGTH = 10_000;
/** Twice the tasks of the longest search. */
const KEPT_MAXIMUM = 20_000;
const READS_AT_ONCE = 8;

export class InputTexts {
  /** The texts of each run, the oldest read first. */
  private readonly texts = new Map<string, string>();

  constructor(private readonly client: CadreClient) {}

  /** Empty until {@link load} has read the task. */
  get({ runId }: TaskSummary): string {
    return this.texts.get(runId) ?? '';
  }

  /** Returns true if the goal lacks a part of the input, and that was not read yet. */
  isMissing({ runId, goal, unreadable }: TaskSummary): boolean {
    return goal.endsWith('…') && unreadable === undefined && !this.texts.has(runId);
  }

  async load(tasks: readonly TaskSummary[]): Promise<void> {
    await mapConcurrently(tasks, READS_AT_ONCE, async ({ id, runId }) => {
      this.texts.set(runId, toSearchText(await this.read(id).catch(ignoreDeleted)));
      const [oldest = ''] = this.texts.keys();
      if (this.texts.size > KEPT_MAXIMUM) this.texts.delete(oldest);
    });
  }

  /** Returns the input, or the goal in words of a task without one. */
  private async read(id: string): Promise<unknown> {
    const { log } = this.client.task(id);
    const input = await readTaskInput(this.client, id, log);
    if (input !== null) return input.value;
    for await (const fact of log.facts())
      if (fact.kind === 'workflowStarted')
        return valueAt(fact.input, ['goal']) ?? valueAt(fact.input, ['snapshot', 'goal']);
    return undefined;
  }
}

function ignoreDeleted(error: unknown): undefined {
  return isCadreError(error) && error.type === 'TaskNotFound' ? undefined : unlessNotFound(error);
}

function toSearchText(input: unknown = ''): string {
  const fields = isRecord(input)
    ? Object.entries(input).map(([name, value]) => `${name} ${textOf(value).slice(0, FIELD_MAXIMUM_LENGTH)}`)
    : [textOf(input)];
  // Unlike a slice, the copy does not keep the whole input in memory.
  return structuredClone(fields.join(' ').slice(0, INPUT_MAXIMUM_LENGTH));
}
