/** Lists the work of an ended task that may have changed the outside world, and whether it can be undone. */
import { isDiscarded } from '../../core/delegation/call-tree';
import { memoryRecordName } from '../../core/crdt/facts';
import { userOfTarget } from '../../core/crdt/saving/saves';
import { idempotencyKey } from '../../core/attempt/envelope';
import { isRecord } from '../../core/values/json';
import { PERSON } from '../../core/naming/names';
import type { Step } from '../../core/task/plan';
import { type TaskState, actorOf, policyOf, rootOfStep, stepState } from '../../core/event-log/state';
import { isDismissed } from '../../core/thread/dismissal';
import { CallJournal, isWrite } from '../../storage/call-journal';
import type { CallStore } from '../../storage/call-places';
import { mapConcurrently } from '../../util/map-concurrently';
import { listReplacedAgents } from '../../core/task/replacement';

/** A step, or a call of a write tool in a step. */
export interface Effect {
  readonly step: string;
  readonly kind: 'step' | 'tool';
  /** Name of the agent or the tool. */
  readonly name: string;
  readonly fate: 'undoable' | 'undone' | 'stays';
  /** Present if the call of a tool was stopped before its result, so its effect is unknown. */
  readonly isInterrupted?: true;
}

const READS_AT_ONCE = 8;

/** Returns the steps with a compensation in the order of their starts, and then the other effects. */
export async function listEffects(state: TaskState, calls: CallStore): Promise<Effect[]> {
  const settled = new Map(state.compensations?.map(({ step, agent, kind }) => [`${step} ${agent}`, kind]));
  const stacked = (state.stack ?? []).map(({ step, agent: name }): Effect => {
    const kind = settled.get(`${step} ${name}`);
    return {
      step,
      kind: 'step',
      name,
      fate: kind === 'undone' ? kind : kind === 'skipped' ? 'stays' : 'undoable',
    };
  });
  const covered = new Set(stacked.map(({ step, name }) => `${step} ${name}`));
  const others = (state.plan?.steps ?? [])
    .filter(({ agent, run, wait }) => agent !== undefined && agent !== PERSON && !run && !wait)
    .flatMap((step) => listAgents(state, step).map((agent) => ({ step, agent })))
    .filter(({ step, agent }) => !covered.has(`${step.id} ${agent}`));
  const staying = await mapConcurrently(others, READS_AT_ONCE, ({ step, agent }) =>
    listStaying(state, step, agent, calls),
  );
  return [...stacked, ...staying.flat()];
}

function listAgents(state: TaskState, step: Step): string[] {
  return [...listReplacedAgents(state, step.id).map(({ agent }) => agent), actorOf(state, step)];
}

/** A model agent has effects only through its tools and delegates. */
async function listStaying(state: TaskState, step: Step, name: string, calls: CallStore): Promise<Effect[]> {
  const now = stepState(state, step.id);
  const isCurrent = name === actorOf(state, step);
  if (isCurrent && now.kind === 'waiting') return [];
  if (isCurrent && now.kind === 'completed' && !now.dismissed && policyOf(state, name)?.perCall === undefined)
    return now.skipped === undefined ? [{ step: step.id, kind: 'step', name, fate: 'stays' }] : [];
  const journal = await openJournalOf(state, step, calls, name);
  const writes = journal.begun.filter(isWrite);
  const hasMemory = journal.begun.some((entry) => entry.name === memoryRecordName(name));
  const effects: Effect[] = [];
  for (const entry of new Map(writes.map((one) => [one.call, one])).values()) {
    const record = await journal.recall(entry.call);
    // The list has this write already, under the agent that has made it.
    if (isRecord(record?.result) && 'reused' in record.result) continue;
    const fate = hasMemory ? fateOfMemoryCall(state, { step: step.id, isCurrent }, entry.name) : 'stays';
    const effect = { step: step.id, kind: 'tool', name: entry.name, fate } as const;
    if (isRecord(record?.result) && 'output' in record.result) effects.push(effect);
    else if (record === undefined && fate === 'stays' && !(await journal.isMarkedUnpaid(entry)))
      effects.push({ ...effect, isInterrupted: true });
  }
  return effects;
}

/** The tools of a memory change only knowledge, which a task saves if it completes. An undo restores no forgotten fact. */
function fateOfMemoryCall(
  state: TaskState,
  { step, isCurrent }: { readonly step: string; readonly isCurrent: boolean },
  tool: string,
): Effect['fate'] {
  if (tool !== 'remember' && tool !== 'forget') return 'stays';
  const hasFailed = ['failed', 'compensated', 'cancelled'].includes(state.phase.kind);
  if (hasFailed || !isCurrent || isDiscarded(state, step) || isDismissed(state, step)) return 'undone';
  if (tool === 'forget') return 'stays';
  if (state.takenBack && state.savesUndone) return state.savesUndone === 'all' ? 'undone' : 'stays';
  return state.saves?.some(({ target }) => userOfTarget(target) !== undefined) ? 'undoable' : 'stays';
}

/** Reads the entries of the calls that an agent has begun in the step. Default: its current agent. */
export async function openJournalOf(
  state: TaskState,
  step: Step,
  calls: CallStore,
  agent = actorOf(state, step),
): Promise<CallJournal> {
  const action = idempotencyKey({ root: rootOfStep(state, step.id, agent), step: step.id, kind: 'act' });
  const journal = new CallJournal(calls, action, agent);
  await journal.open();
  return journal;
}
