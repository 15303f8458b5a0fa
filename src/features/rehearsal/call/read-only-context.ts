/** The context in which a rehearsal makes an agent's instructions. It has the recorded fields, and cannot write. */
import type { Client } from '@temporalio/client';
import type { AgentContext } from '../../../activities/agent-context';
import type { Call, RecordedCalls } from '../../../activities/calls/call';
import { CallKeys } from '../../../activities/calls/call-keys';
import type { AnyAgent } from '../../../activities/define-agent';
import { UNSAVED } from '../../../activities/crdt/knowledge-draft';
import { type AgentKnowledge, Learning } from '../../../activities/crdt/learning';
import { StepKnowledge } from '../../../activities/crdt/step-knowledge';
import { TemporalReplicas } from '../../../client/crdt/temporal-replicas';
import { memberFor } from '../../../core/crdt/replicas/members';
import { decodeKnowledge } from '../../../core/crdt/knowledge-json';
import { ReplicaState } from '../../../core/crdt/replica';
import { makeEnvelope } from '../../../core/engine/requests';
import { type Envelope, idempotencyKey } from '../../../core/attempt/envelope';
import { memoryRecordName } from '../../../core/crdt/facts';
import { CadreError } from '../../../core/errors/failures';
import { taskQueue } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { scopeFields, scopeOf } from '../../../core/task/task-scope';
import { goalFields } from '../../../core/task/goal';
import { listLatestLearned } from '../../../core/crdt/saving/learned';
import { resolutionsOf } from '../../../core/event-log/state';
import { inputSteps } from '../../../core/task/step-inputs';
import { referenceOf } from '../../../storage/artifact-path';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { Unrehearsable } from './not-rehearsed';
import { withRealClock } from './recorded-clock';
import type { StepRecord } from './step-record';
import { makeReadCall, selectNotes } from '../../../activities/board/step-board';
import { TenantView } from '../../../activities/crdt/tenant-view';

export interface ContextSource extends Pick<AgentContext, 'signal' | 'log'> {
  readonly temporal: Client;
  readonly cadre: string;
  readonly agent: AnyAgent;
  readonly step: StepRecord;
}

/** The start of the message with which the context refuses a write. */
export const NO_EFFECT = 'A rehearsal has no effect';

export function makeReadOnlyContext(source: ContextSource): AgentContext {
  const { step, signal, log } = source;
  const { inputs, work, task } = step;
  const { instruction, caller, conversation, workspace } = inputs;
  const envelope = makeEnvelope(task.state, work.step, 'act', work.actor);
  const calls = withRealClock(replayCalls(step));
  return {
    ...goalFields(inputs),
    ...scopeFields(envelope),
    ...omitUndefined({ caller, conversation, workspace }),
    instruction,
    inputFrom: inputSteps(inputs),
    step: work.step,
    task: task.id,
    parent: { task: task.id, lines: [], ...scopeOf(envelope) },
    idempotencyKey: idempotencyKey(envelope),
    term: envelope.term,
    attempt: step.journal.begun[0]?.attempt ?? 1,
    resolutions: resolutionsOf(task.state, work.step),
    lastCheckpoint: undefined,
    signal,
    log: withRealClock(log),
    heartbeat: () => undefined,
    stream: () => undefined,
    decide: () => undefined,
    checkpoint: refusing('checkpoint'),
    model: refusing('model'),
    embeddingModel: refusing('embeddingModel'),
    tool: refusing('tool'),
    call: refusing('call'),
    once: rejecting('once'),
    ask: rejecting('ask'),
    calls,
    board: {
      // The task has got this note when the function first ran.
      post: () => Promise.resolve(),
      async read() {
        const view = await calls.run(makeReadCall(work.actor, refusing('board.read')));
        return selectNotes(task.state.board ?? [], view);
      },
    },
    knowledge: openKnowledge(source, envelope),
    artifacts: withRealClock({
      get: (reference) => task.artifacts.get(reference),
      recall: (name) => task.artifacts.recall(name),
      put: rejecting('artifacts.put'),
      record: rejecting('artifacts.record'),
      removeRecord: rejecting('artifacts.removeRecord'),
      removeRecords: rejecting('artifacts.removeRecords'),
      ...(task.artifacts.listRecords && { listRecords: task.artifacts.listRecords.bind(task.artifacts) }),
    }),
  };
}

function refusing(method: string): () => never {
  return () => {
    throw new CadreError(
      'CallInvalid',
      `${NO_EFFECT}, so \`instructions\`, \`prompt\` and \`prepare\` cannot use \`${method}\``,
    );
  };
}

function rejecting(method: string): () => Promise<never> {
  return async () => refusing(method)();
}

/** Returns recorded results. Without a record, only Cadre's own reads run: the memory, and the tool list of an MCP server. */
function replayCalls({ journal, work }: StepRecord): RecordedCalls {
  const keys = new CallKeys();
  return {
    async run<Result>(call: Call<Result>): Promise<Result> {
      const { name } = call;
      if (name === `${work.actor}: instructions` || name === `${work.actor}: prompt`) return call.run();
      const key = keys.next(call);
      if (journal.countTries(key) === 0) {
        const isOwnRead = name === memoryRecordName(work.actor) || name.endsWith(': tools/list');
        return isOwnRead ? call.run() : refusing('calls.run')();
      }
      const record = await journal.recall(key);
      if (record === undefined) throw new Unrehearsable('dataMissing');
      return record.result as Result;
    },
  };
}

/** Returns the knowledge that the step has read, if it has recorded that. Otherwise returns today's. */
function openKnowledge(
  { temporal, cadre, agent, step: { task } }: ContextSource,
  envelope: Envelope,
): AgentKnowledge {
  const artifacts = withoutWrites(withRealClock(task.artifacts));
  const replicas = new TemporalReplicas(temporal, cadre);
  const source = new StepKnowledge({
    scope: { namespace: temporal.options.namespace, taskQueue: taskQueue(cadre) },
    envelope,
    // Today's knowledge already has the changes of the task.
    learned: listLatestLearned(task.state, envelope.step) && [],
    artifacts,
    tenant: envelope.hasTenantKnowledge && new TenantView(artifacts, replicas, envelope),
    async readTeam() {
      // Unlike `read`, `readMerged` starts no replica.
      const part = await replicas.readMerged(memberFor(agent, envelope.root));
      const replica = ReplicaState.create(UNSAVED);
      replica.merge(decodeKnowledge(part.delta, 'the knowledge'), Infinity);
      return replica;
    },
  });
  return new Learning(
    source,
    `${NO_EFFECT}, so \`instructions\`, \`prompt\` and \`prepare\` cannot write knowledge`,
  ).knowledge;
}

/** A first read of knowledge records itself. This store drops that record, and keeps its artifacts in memory. */
function withoutWrites(store: ArtifactStore): ArtifactStore {
  const contents = new Map<string, Uint8Array>();
  return {
    get: async (reference) => contents.get(reference.artifact) ?? store.get(reference),
    recall: (name) => store.recall(name),
    record: async (_name, content) => content,
    async put(content) {
      const reference = await referenceOf(content);
      contents.set(reference.artifact, content);
      return reference;
    },
  };
}
