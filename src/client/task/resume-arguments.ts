/**
 * Makes the arguments with which a task continues after BudgetReached. Workflow code runs again from the start of
 * its last run, and its completed steps return their recorded outputs.
 */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { isEnvelope } from '../../core/attempt/envelope';
import { CadreError } from '../../core/errors/failures';
import type { HistoryFact } from '../../core/event-log/history-facts';
import { isRecord } from '../../core/values/json';
import {
  ANSWER_UPDATE,
  BUILT_IN_WORKFLOWS,
  RESERVED_ACTIVITIES,
  RESOLVE_TASK_ACTIVITY,
  RESOLVE_UPDATE,
} from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Resume } from '../../core/task/resume-input';
import type { DatePaths } from '../../core/task/input-dates';
import type { TaskState } from '../../core/event-log/state';
import { splitSettings, withSettings } from '../../core/task/workflow-settings';
import { decodeArrayFromPayloads } from '../../util/sdk-internals/sdk-client';
import { factsOf } from '../event-log/history-decoder';
import { readRun } from '../event-log/history-reader';
import { SerializationContexts } from '../event-log/serialization-contexts';

/** Throws NothingToResume if running the code again would repeat an effect or miss a message. */
export async function resumeArguments(
  client: Client,
  { type, workflowId, runId }: WorkflowExecutionDescription,
  resume: Resume<TaskState>,
): Promise<unknown[]> {
  if (BUILT_IN_WORKFLOWS.includes(type)) return [resume];
  const converter = client.options.loadedDataConverter;
  const contexts = new SerializationContexts(client.options.namespace, workflowId);
  let all: unknown[] = [];
  let dates: DatePaths | undefined;
  for await (const event of readRun(client, { workflowId, runId })) {
    const started = event.workflowExecutionStartedEventAttributes;
    if (started) all = await decodeArrayFromPayloads(converter, started.input?.payloads, contexts.of(event));
    if (event.startChildWorkflowExecutionInitiatedEventAttributes)
      throw refusal(workflowId, 'start its child workflows again');
    if (event.nexusOperationScheduledEventAttributes)
      throw refusal(workflowId, 'repeat its Nexus operations');
    for (const fact of await factsOf(converter, event, { workflowId, runId, contexts })) {
      const risk = repeatedEffect(fact, resume.snapshot) ?? missedMessage(fact);
      if (risk !== undefined) throw refusal(workflowId, risk);
      if (
        fact.kind === 'localActivityCompleted' &&
        fact.activityType === RESOLVE_TASK_ACTIVITY &&
        isRecord(fact.result)
      ) {
        all[0] = fact.result['input'];
        dates = fact.result['dates'] as DatePaths | undefined;
      }
    }
  }
  const { args, settings: { unparsed: _unparsed, ...settings } = {} } = splitSettings(all);
  const { root, budget } = resume.snapshot;
  const firstRun = { root, at: Date.now() };
  return withSettings(args, {
    ...settings,
    ...omitUndefined({ budget: budget?.given, dates }),
    firstRun,
    resume,
  });
}

function repeatedEffect(fact: HistoryFact, { policies }: TaskState): string | undefined {
  if (fact.kind === 'signalSent') return `send the signal "${fact.name}" again`;
  if (!('activityType' in fact)) return undefined;
  const isRecorded =
    fact.kind === 'activityScheduled'
      ? isEnvelope(fact.input[0])
      : [...RESERVED_ACTIVITIES, RESOLVE_TASK_ACTIVITY, ...Object.keys(policies)].includes(fact.activityType);
  return isRecorded ? undefined : `repeat the activity "${fact.activityType}"`;
}

function missedMessage(fact: HistoryFact): string | undefined {
  if (fact.kind === 'signalled') return `miss the signal "${fact.name}"`;
  const isOwn = fact.kind === 'updateAccepted' && fact.name !== ANSWER_UPDATE && fact.name !== RESOLVE_UPDATE;
  return isOwn ? `miss the update "${fact.name}"` : undefined;
}

function refusal(id: string, risk: string): CadreError {
  return new CadreError(
    'NothingToResume',
    `${id} cannot be resumed, because its code would ${risk}: start a new task with a larger budget`,
  );
}
