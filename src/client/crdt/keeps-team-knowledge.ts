import type { Client } from '@temporalio/client';
import { isEarlierRow } from '../../core/crdt/tenant-knowledge';
import { findResume } from '../../core/task/resume';
import { valueAt } from '../../core/values/json';
import { type RunEvent, readFacts, readRun } from '../event-log/history-reader';
import type { TaskSummary } from '../task/list-tasks';

/** The patch that a run with a tenant records, unless a worker of 0.7.0 or earlier has begun it. */
const TENANT_PATCH = 'tenant-knowledge';

/**
 * Returns true if a running task or batch of a tenant uses the team's knowledge. Its start time does not show that,
 * because old workers begin tasks during a deployment, and a task can wait for the first new worker.
 */
export async function keepsTeamKnowledge(
  client: Client,
  { id, runId, kind }: Pick<TaskSummary, 'id' | 'runId' | 'kind'>,
): Promise<boolean> {
  let hasBegun = false;
  for await (const fact of readFacts(client, id, { firstRunId: runId, lastRunId: runId })) {
    if (fact.kind !== 'workflowStarted') continue;
    const knowledge = kind === 'batch' ? valueAt(fact.input, ['knowledge']) : undefined;
    if (knowledge !== undefined) return knowledge === 'team';
    const { snapshot } = fact.settings?.resume ?? findResume(fact.input) ?? {};
    if (snapshot !== undefined && (snapshot.keepsTeamKnowledge || isEarlierRow(snapshot))) return true;
    hasBegun = fact.continuedFrom !== undefined;
    break;
  }
  for await (const event of readRun(client, { workflowId: id, runId })) {
    if (isTenantPatch(event)) return false;
    if (event.workflowTaskCompletedEventAttributes) hasBegun = true;
  }
  return hasBegun;
}

/** The SDK's native code writes the marker, without converters and codecs. */
function isTenantPatch({ markerRecordedEventAttributes: marker }: RunEvent['event']): boolean {
  if (marker?.markerName !== 'core_patch') return false;
  const data = marker.details?.['patch-data']?.payloads?.[0]?.data;
  return Buffer.from(data ?? []).includes(JSON.stringify(TENANT_PATCH));
}
