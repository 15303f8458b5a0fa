/** Lists the work of an ended task that may have changed the outside world, and whether it can be undone. */
import { userOfTarget } from '../../core/crdt/saving/saves';
import { idempotencyKey } from '../../core/attempt/envelope';
import type { WorkSource } from '../../core/delegation/types';
import { listWorkOfTask } from '../../core/delegation/task-work';
import type { Step } from '../../core/task/plan';
import { type TaskState, actorOf, rootOfStep, stepState } from '../../core/event-log/state';
import { CallJournal } from '../../storage/calls/call-journal';
import type { CallStore } from '../../storage/calls/call-places';
import { readWrites } from '../../storage/calls/read-writes';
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
  const effects = await mapConcurrently(listWorkOfTask(state), READS_AT_ONCE, (source) =>
    readEffects(state, source, calls),
  );
  return effects.flat();
}

async function readEffects(state: TaskState, source: WorkSource, calls: CallStore): Promise<Effect[]> {
  const { step, agent, action } = source;
  if (source.fate !== undefined)
    return [{ step, kind: 'step', name: agent, fate: source.fate === 'pending' ? 'undoable' : source.fate }];
  const isCurrent = !listReplacedAgents(state, step).some((one) => one.agent === agent);
  // The records of a waiting step are from the task that this one resumes, and count among its effects.
  if (action === undefined || (isCurrent && stepState(state, step).kind === 'waiting')) return [];
  const journal = new CallJournal(calls, action, agent);
  const effects: Effect[] = [];
  for (const { entry, outcome, target } of await readWrites(journal, agent)) {
    const fate = target === 'memory' ? fateOfMemoryCall(state, source, entry.name) : 'stays';
    const effect = { step, kind: 'tool', name: entry.name, fate } as const;
    if (outcome === 'completed') effects.push(effect);
    else if (outcome === 'interrupted' && fate === 'stays' && !(await journal.isMarkedUnpaid(entry)))
      effects.push({ ...effect, isInterrupted: true });
  }
  return effects;
}

/** The tools of a memory change only knowledge, which a task saves if it completes. An undo restores no forgotten fact. */
function fateOfMemoryCall(state: TaskState, { dropped }: WorkSource, tool: string): Effect['fate'] {
  if (dropped) return 'undone';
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
