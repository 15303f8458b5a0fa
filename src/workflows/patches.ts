/**
 * All patches of Cadre's workflows. A patch guards a change of commands, so that earlier histories still replay.
 * Histories contain the ids, so never rename or remove one.
 */
// oxlint-disable-next-line no-restricted-imports -- The rule sends all other workflow code to this table.
import { patched as temporalPatched } from '@temporalio/workflow';

/** A name from the table of releases in `test/released/README.md`, or `unreleased`. */
type Release = `${number}.${number}.${string}` | 'unreleased';

/** The first release with each patch. Its comment says how a history without the patch behaves. */
const PATCHES = {
  /** Each term is the last one plus 1, so terms can repeat after a restored backup. */
  'terms-follow-clock': '0.1.0+2',

  /** The run does not call `onEnd`. Only workers with that hook record this patch. */
  cadreOnEnd: '0.1.0+3',
  /** The run does not call `onQuestion`. Only workers with that hook record this patch. */
  cadreOnQuestion: '0.1.0+3',
  /** Ids may contain user text. Only workers that encrypt record this patch. */
  cadreOpaqueIds: '0.1.0+3',
  /** The approval of a saga's step has the hash of an input that the code may have changed after the call. */
  'copy-step': '0.1.0+3',
  /** A task can complete with a step that has failed or has cancelled itself. */
  'ends-with-failed-step': '0.1.0+3',
  /** A task from `defineTask` sends all decisions to the leader's queue. */
  'local-decisions': '0.1.0+3',
  /** A start by name does not look for a task that is a workflow. */
  'start-by-name': '0.1.0+3',
  /** A run ignores a step that is already failed at its start. */
  'starts-with-failed-step': '0.1.0+3',
  /** The first range that stops ends its batch, without stopping the other ranges. */
  'stops-all-ranges': '0.1.0+3',
  /** Workflow code ignores the settings of its task, such as the budget. */
  'workflow-settings': '0.1.0+3',

  /** An idle account stays open, and does not store its state. */
  'close-idle-accounts': '0.2.0',
  /** A step that waits for a person keeps its slot and its run. See `earlier-histories/earlier-wait-rules.ts`. */
  'detached-waits': '0.2.0',
  /** The time limit of a caller applies to each of its activities, and does not include its delegates. */
  'limit-includes-delegates': '0.2.0',
  /** A step fails when its last attempt times out, even if a frozen worker never began its retries. */
  'missed-retries': '0.2.0',
  /** A replica merges two different writes that have the same dot. */
  'refuse-conflicting-writes': '0.2.0',
  /** The default time limit of a vote continues during an outage. */
  'vote-limit-restarts': '0.2.0',

  /** A thread is notified of the undo of a turn only at its end. */
  'announce-undo': '0.3.0',
  /** The task is not a background job. Only jobs record this patch. */
  'job-wakes-thread': '0.3.0',
  /** A task that fails without a model call does not write its error to the memo. */
  'memo-has-error': '0.3.0',
  /** A queue keeps the order of the joins, and does not check its holder. */
  'queue-timers': '0.3.0',
  /** A task releases its lock before it saves its knowledge. */
  'saves-under-lock': '0.3.0',
  /** The memo of a replica does not show its last write. */
  'show-last-write': '0.3.0',

  /** Calls of tasks with `queue` run in parallel within one task. */
  'orders-queued-calls': '0.4.0',
  /** The resume of a terminated turn undoes its steps without notifying the thread. */
  'reports-resumed-undo': '0.4.0',
  /** A throttle serves its oldest steps first. Only runs with steps of several tenants record this patch. */
  'tenants-take-turns': '0.4.0',
  /** The default time limit of a vote ends while a voter waits for a store. */
  'vote-waits-for-store': '0.4.0',

  /** A replaced agent shares its keys and is not undone, and an agent that has delegated is not replaced. */
  'separates-agents': '0.5.0',
  /** A stopped turn blocks its thread until all its compensations have ended. */
  'stopped-turn-leaves': '0.5.0',

  /** A breaker that continues as new forgets its running probes. Only such runs record this patch. */
  'keeps-permits': '0.6.0',
  /** A full replica refuses a merge whose result would fit. Only runs with such a merge record this patch. */
  'measures-merges': '0.6.0',
  /** A replica on standby keeps that mark in its memo when it joins the gossip. */
  'leaves-standby': '0.6.0',
  /** A shared workflow continues as new only after 250 to 5,000 events. */
  'short-histories': '0.6.0',
  /** Failed work is undone only when the task ends. */
  'undoes-early': '0.6.0',
  /** Each handoff is a level of delegation. Only tasks with a handoff near that limit record this patch. */
  'flattens-handoffs': '0.6.0',

  /** No timer shows that a breaker is open. Only runs in which it is not closed record this patch. */
  'shows-open-breaker': '0.7.0',
  /** An election offers the next term after an idle leader. Only runs with such a leader record this patch. */
  'election-sleeps': '0.7.0',

  /** A task or batch with a tenant uses the team's knowledge. Only runs with a tenant record this patch. */
  'tenant-knowledge': '0.8.0',
  /** A fallback can count twice in a vote that only names its quorum. Only runs with such a fallback record this patch. */
  'requires-named-quorum': '0.8.0',
  /** A late undo holds only calls of the same name, and asks no person. Only runs with failed work record this patch. */
  'late-undos-hold-writes': '0.8.0',
  /** A failed compensation only waits for a person. Only runs with such a compensation record this patch. */
  'retries-undos-on-timer': '0.8.0',
  /** A saga ignores an unknown option. Only runs with such an option record this patch. */
  'refuses-unknown-options': '0.8.0',

  /** A timed try of a compensation still starts after a skip. Only runs with a skip during a try record this patch. */
  'skip-cancels-timed-undo': 'unreleased',
} as const satisfies Record<string, Release>;

/** Calls Temporal's `patched`. It records a marker and returns true, except in the replay of a history without one. */
export function patched(id: keyof typeof PATCHES): boolean {
  return temporalPatched(id);
}
