/** The shared knowledge of agents in a batch. */
import { randomUUID } from 'node:crypto';
import type { Member } from '../../../core/agent/members';
import { READ_WAIT_MAXIMUM, type Replicas } from '../../../core/agent/replicas';
import { mergeOperations } from '../../../core/crdt/merge-operations';
import { rememberRequest } from '../../../core/task/memory';
import { type RememberDependencies, sendLearned } from '../../../activities/knowledge/remember';
import type { RowJournal } from './row-journal';
import { rowTaskId } from '../../../core/rows';
import {
  type TaskKnowledge,
  loadTaskKnowledge,
  saveForUsers,
} from '../../../activities/knowledge/task-knowledge';

/** Time in ms for which rows share one read of a replica. */
const READ_AGE_MAXIMUM = 1000;

/** Returns `replicas` with shared reads, because each read is a query of a workflow. */
export function withSharedReads(replicas: Replicas): Replicas {
  const reads = new Map<Member, { read: ReturnType<Replicas['read']>; waitsUntil: number }>();
  return {
    ensure: (member) => replicas.ensure(member),
    hasLeft: (member) => replicas.hasLeft(member),
    report: (member) => replicas.report(member),
    remember: (member, message) => replicas.remember(member, message).finally(() => reads.delete(member)),
    // One row's signal must not end the read of the others, so it is not passed on.
    read(member, { timeLimit = READ_WAIT_MAXIMUM } = {}) {
      const waitsUntil = performance.now() + timeLimit;
      const known = reads.get(member);
      if (known !== undefined && known.waitsUntil <= waitsUntil) return known.read;
      const read = replicas.read(member, { timeLimit });
      const shared = { read, waitsUntil };
      const forget = (): boolean => reads.get(member) === shared && reads.delete(member);
      reads.set(member, shared);
      read.then(() => {
        shared.waitsUntil = 0;
        setTimeout(forget, READ_AGE_MAXIMUM).unref();
      }, forget);
      return read;
    },
  };
}

/**
 * Sends each agent what it has learned in the ended rows, merged. The id of the message is in the journal
 * first, so a replica ignores the message if it is sent again after a crash.
 */
export async function shareKnowledge(
  rows: readonly RowJournal[],
  batchId: string,
  dependencies: RememberDependencies,
): Promise<void> {
  const unsent = rows.filter(({ facts, state }) => facts.end && rememberRequest(state) !== undefined);
  const fresh = `${batchId}/${randomUUID()}`;
  for (const row of unsent) if (!row.facts.sharedAs) row.record({ facts: { sharedAs: fresh } });
  await Promise.all(unsent.map((row) => row.durable()));
  for (const root of new Set(unsent.map(({ facts }) => facts.sharedAs ?? fresh))) {
    const group = unsent.filter(({ facts }) => facts.sharedAs === root);
    const all: TaskKnowledge[] = [];
    for (const row of group) all.push(await loadRowKnowledge(row, batchId, dependencies));
    await saveForUsers(
      dependencies.artifacts,
      root,
      all.flatMap(({ users }) => users),
    );
    for (const agent of new Set(all.flatMap(({ agents }) => [...agents.keys()]))) {
      const learned = all.flatMap(({ agents }) => agents.get(agent) ?? []);
      const decisions = learned.flatMap((one) => one.decisions);
      const operations = mergeOperations(learned.flatMap((one) => one.operations));
      await sendLearned(dependencies, agent, { root, task: batchId }, { decisions, operations });
    }
    for (const row of group) {
      const agents = rememberRequest(row.state)?.agents.map(({ agent }) => agent) ?? [];
      row.record({ events: [{ type: 'remembered', agents }] });
    }
  }
  await Promise.all(unsent.map((row) => row.durable()));
}

function loadRowKnowledge(
  { row, state, facts }: RowJournal,
  batchId: string,
  { artifacts }: RememberDependencies,
): Promise<TaskKnowledge> {
  const { root = '', agents = [] } = rememberRequest(state) ?? {};
  // A row has no recorded start. It is running from its first read of the user's knowledge.
  const completed = facts.end?.kind === 'completed' ? { completion: { startedAt: Infinity } } : {};
  return loadTaskKnowledge({ root, task: rowTaskId(batchId, row), agents, ...completed }, artifacts);
}
