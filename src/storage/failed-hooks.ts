/** Hooks that have run out of attempts. They are in the artifact store, because their task may have ended. */
import type { FailedHook, FailedHookRequest } from '../core/hooks/hook-request';
import type { ArtifactStore } from './artifact-store';
import { hashJson } from '../util/hash-json';
import { RecordList } from './records/record-list';

type Task = Omit<FailedHookRequest, 'failed'>;

export async function recordFailedHook(artifacts: ArtifactStore, request: FailedHookRequest): Promise<void> {
  const { failed } = request;
  await listOf(artifacts, request).add(failed, (other) => other.idempotencyKey === failed.idempotencyKey);
}

export function readFailedHooks(artifacts: ArtifactStore, task: Task): Promise<readonly FailedHook[]> {
  return listOf(artifacts, task).read();
}

export function failedHooksFolder({ task, firstRunId }: Task): string {
  return `hooks/${hashJson([task, firstRunId])}`;
}

function listOf(artifacts: ArtifactStore, task: Task): RecordList<FailedHook> {
  return new RecordList(artifacts, failedHooksFolder(task));
}
