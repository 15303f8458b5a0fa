/** Finds the recorded model calls of tasks, turns and batch rows. It only reads, and keeps the latest steps in memory. */
import { isNotFound } from '../../../client/connection/grpc-status';
import { lastState } from '../../../client/task/last-state';
import type { TaskSource } from '../../../client/task/task-source';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { hasAgent } from '../../../core/task/plan';
import { type TaskState, agentOf, assignmentOf, rootOfStep } from '../../../core/event-log/state';
import { readKey, recordsOf, unreportedUsage, usageKey, withoutMappedUsage } from '../../../core/task/usage';
import { callStoreOfRow } from '../../../storage/calls/call-places';
import { digest } from '../../../util/digest';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readRow } from '../../batch/client/read-row';
import { CachedBatchReader } from './cached-batch-reader';
import { toCallAnswer } from './call-answer';
import { Unrehearsable, toNotRehearsed } from './not-rehearsed';
import { Recent } from './recent';
import { type AnsweredCall, StepRecord, type TaskRecord } from './step-record';
import type { CallAnswer, CallRef, RecordedCall } from './types';

export interface FoundCall {
  readonly step: StepRecord;
  readonly call: AnsweredCall;
}

const KEPT = 64;
const BATCHES_KEPT = 2;
const READ_AT_ONCE = 8;

export class CallRecords {
  private readonly tasks = new Recent<string, TaskRecord>(KEPT);
  private readonly batches = new Recent<string, CachedBatchReader>(BATCHES_KEPT);
  private readonly steps = new Recent<string, StepRecord>(KEPT);

  constructor(readonly source: TaskSource) {}

  /** Returns the answered calls, step by step. A fork has only those that it has made itself. Throws TaskNotFound. */
  async list(id: string): Promise<RecordedCall[]> {
    const task = await this.readTask(id);
    return (
      await mapConcurrently(listWork(task.state), READ_AT_ONCE, (key) => this.listOfStep(task, key))
    ).flat();
  }

  /** Returns undefined if the call was deleted. Every tool counts as a write, since the record has no rights. */
  readAnswer(ref: CallRef): Promise<CallAnswer | undefined> {
    return this.find(ref).then(
      ({ call }) => toCallAnswer(call.entry.name, call.record),
      (error: unknown) => void toNotRehearsed(error),
    );
  }

  /** Throws TaskNotFound, Unrehearsable, and InputInvalid if the task has no such call. */
  async find(ref: CallRef): Promise<FoundCall> {
    const task = await this.readTask(ref.task);
    const key = listWork(task.state).findLast((one) => {
      const { step, agent } = nameWork(one);
      return step === ref.step && agent === (ref.agent ?? agent);
    });
    if (key === undefined)
      throw inputInvalid('`step`', `a step of ${ref.agent ?? 'an agent'} in ${ref.task}`, ref.step);
    const step = await this.readStep(task, key);
    const call = step.calls[ref.call - 1];
    if (call !== undefined) return { step, call };
    if (step.calls.length === 0) throw new Unrehearsable('dataMissing');
    throw inputInvalid('`call`', `a whole number from 1 to ${step.calls.length}`, ref.call);
  }

  private async listOfStep(task: TaskRecord, key: string): Promise<RecordedCall[]> {
    const { step, agent } = nameWork(key);
    const { action } = recordsOf(task.state, key);
    const { calls } = await this.readStep(task, key);
    const found = calls.map(({ entry, record: { usage } }) => ({
      model: entry.name,
      ...omitUndefined({ usage }),
    }));
    return (found.length > 0 ? found : listReported(task.state, key)).map((call, index) => ({
      ref: { task: task.id, step, agent, call: index + 1 },
      key: digest(`${action}\n${agent}\n${index}`, 32),
      root: rootOfStep(task.state, step),
      agent,
      ...call,
    }));
  }

  private readStep(task: TaskRecord, key: string): Promise<StepRecord> {
    return this.steps.read(`${task.id}\n${key}`, () => StepRecord.read(task, key));
  }

  private readTask(id: string): Promise<TaskRecord> {
    const { temporal, artifacts } = this.source;
    return this.tasks.read(id, async () => {
      const row = await readRow(this.source, id, (root, input) =>
        this.batches.read(root, async () => new CachedBatchReader(temporal, artifacts, root, input)),
      );
      if (row !== undefined && !row.hasTask)
        return { id, state: row.run.state, calls: callStoreOfRow(row.run, artifacts), artifacts };
      const state = await lastState(temporal, id).catch((error: unknown) => {
        throw isNotFound(error) ? new CadreError('TaskNotFound', `There is no task "${id}"`) : error;
      });
      return { id, state, calls: artifacts, artifacts };
    });
  }
}

/** Returns the `usageKey` of each piece of work that may have called a model. */
function listWork(state: TaskState): string[] {
  const ofSteps = (state.plan?.steps ?? [])
    .filter(hasAgent)
    .flatMap((step) =>
      [...(assignmentOf(state, step.id)?.before ?? []), agentOf(state, step) ?? ''].map((agent) =>
        usageKey('act', agent, step.id),
      ),
    );
  return [
    ...new Set([
      ...ofSteps,
      ...Object.keys(withoutMappedUsage(state).usage ?? {}),
      ...unreportedUsage(state),
    ]),
  ];
}

function nameWork(key: string): { readonly step: string; readonly agent: string } {
  const { kind, actor, step } = readKey(key);
  return { step: kind === 'act' || kind === step ? step : `${step}/${kind}`, agent: actor };
}

/** Returns the calls that the history reports. If their records are missing, they must still count as not rehearsed. */
function listReported(state: TaskState, key: string): { readonly model: string }[] {
  const rows = state.usage?.[key] ?? [];
  return rows.flatMap(({ model, calls, unseen }) =>
    Array.from({ length: calls - unseen }, () => ({ model })),
  );
}
