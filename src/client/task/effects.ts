/** Lists the work of a task that may have changed the outside world, with the state of its undo. */
import { idempotencyKey } from '../../core/attempt/envelope';
import { userOfTarget } from '../../core/crdt/saving/saves';
import { findEffectOutcome } from '../../core/delegation/classify-call';
import { type StepEffect, type EffectUndo, findStepEffect } from '../../core/delegation/step-effect';
import { listWorkOfTask } from '../../core/delegation/task-work';
import type { WorkSource } from '../../core/delegation/types';
import {
  type TaskState,
  actorOf,
  isOpen,
  isUnwinding,
  planStep,
  rootOfStep,
  stepState,
} from '../../core/event-log/state';
import { isToolAgentName } from '../../core/naming/tool-agent';
import { isCancelling } from '../../core/saga/failed-undos';
import type { Step } from '../../core/task/plan';
import { assertNever } from '../../core/values/json';
import { type CallEntry, CallJournal } from '../../storage/calls/call-journal';
import type { CallStore } from '../../storage/calls/call-places';
import { type Write, readWrites } from '../../storage/calls/read-writes';
import { mapConcurrently } from '../../util/map-concurrently';

interface EffectOfAgent extends StepEffect {
  readonly step: string;
  readonly agent: string;
  /** Name of the agent or the tool. */
  readonly name: string;
}

/** A call of a write tool without `compensate`. */
export interface ToolEffect extends EffectOfAgent {
  readonly kind: 'tool';
  readonly target: Write['target'];
  readonly journal: CallJournal;
  readonly entry: CallEntry;
}

/** A step, or a call of a write tool in a step. */
export type TaskEffect = (EffectOfAgent & { readonly kind: 'step' }) | ToolEffect;

export interface EffectOptions {
  /** Also lists the calls that code has recorded in a completed step, and those of a step that waits. Default false. */
  readonly everyCall?: boolean;
}

const READS_AT_ONCE = 8;

/** Returns the steps with a compensation in the order of their starts, and then the other effects. */
export async function listEffects(
  state: TaskState,
  calls: CallStore,
  options: EffectOptions = {},
): Promise<TaskEffect[]> {
  const effects = await mapConcurrently(listWorkOfTask(state), READS_AT_ONCE, (source) =>
    readEffects(state, source, calls, options),
  );
  return effects.flat();
}

/** Returns true if no undo of the task takes the effect back. */
export function staysAfterUndo({ undo }: StepEffect): boolean {
  switch (undo) {
    case 'undoable':
    case 'undone':
      return false;
    case 'skipped':
    case 'pivot':
    case 'none':
      return true;
    default:
      return assertNever(undo);
  }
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

async function readEffects(
  state: TaskState,
  source: WorkSource,
  calls: CallStore,
  { everyCall = false }: EffectOptions,
): Promise<TaskEffect[]> {
  const { agent } = source;
  const step = planStep(state, source.step) as Step;
  const whole = findStepEffect(state, step, agent);
  const effects: TaskEffect[] = whole ? [{ kind: 'step', step: step.id, agent, name: agent, ...whole }] : [];
  // A compensation undoes the calls of its step, and the step of a tool makes none.
  if (source.fate !== undefined && whole?.undo !== 'none' && whole?.undo !== 'pivot') return effects;
  if (isToolAgentName(agent)) return effects;
  // The records of a waiting step are from the task that this one resumes, and count among its effects. But a step
  // also waits after the end of its task has withdrawn its question.
  const isEnding = !isOpen(state.phase) || isCancelling(state) || isUnwinding(state);
  const isWaiting =
    !isEnding && agent === actorOf(state, step) && stepState(state, step.id).kind === 'waiting';
  if (!everyCall && (isWaiting || source.action === undefined)) return effects;
  const journal = await openJournalOf(state, step, calls, agent);
  for (const { entry, target, outcome: called } of await readWrites(journal, agent)) {
    // A copied write is an effect of the fork's original.
    const outcome = entry.copy ? undefined : findEffectOutcome(called);
    // The tools of a memory change knowledge only when they return.
    if (outcome === undefined || (target === 'memory' && outcome !== 'completed')) continue;
    const { name } = entry;
    const undo = target === 'memory' ? findUndoOfMemoryCall(state, source, name) : 'none';
    effects.push({ kind: 'tool', step: step.id, agent, name, outcome, undo, target, journal, entry });
  }
  return effects;
}

/** The tools of a memory change only knowledge, which a task saves if it completes. An undo restores no forgotten fact. */
function findUndoOfMemoryCall(state: TaskState, { dropped }: WorkSource, tool: string): EffectUndo {
  if (dropped) return 'undone';
  if (tool === 'forget') return 'none';
  if (state.takenBack && state.savesUndone) return state.savesUndone === 'all' ? 'undone' : 'skipped';
  return state.saves?.some(({ target }) => userOfTarget(target) !== undefined) ? 'undoable' : 'none';
}
