/** Reads the effects in the state of one task or row. Each has the fate that it gets if the task is undone. */
import { type TaskEffect, listEffects, openJournalOf } from '../../../../client/task/effects';
import { failureInfo } from '../../../../core/errors/failure-info';
import { assertNever, valueAt } from '../../../../core/values/json';
import { PERSON } from '../../../../core/naming/names';
import { isToolAgentName, shortAgentName } from '../../../../core/naming/tool-agent';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { DAMAGED } from '../../../../core/errors/store-outage';
import type { Step } from '../../../../core/task/plan';
import { type TaskState, actorOf, planStep } from '../../../../core/event-log/state';
import { actInput, stepInputs } from '../../../../core/task/step-inputs';
import type { ArtifactStore } from '../../../../storage/artifact-store';
import type { CallJournal } from '../../../../storage/calls/call-journal';
import type { CallStore } from '../../../../storage/calls/call-places';
import { load, loadAll } from '../../../../storage/stored-values';
import { digest } from '../../../../util/digest';
import { mapConcurrently } from '../../../../util/map-concurrently';
import { type EffectRow, type Fate, ROW_KEY_LENGTH } from '../../core/effect-rows';
import { readKnowledgeEffects } from './knowledge-effects';
import { readToolInput } from './tool-input';

/** An effect before it becomes a row. `gone`: it has been undone already. */
export interface FoundEffect extends Omit<EffectRow, 'id' | 'run' | 'outcome' | 'reason'> {
  readonly key: string;
  readonly fate: Fate | 'gone';
  /** Present for a step, and for a call of a tool that is not a step. */
  readonly kind?: 'step' | 'tool';
}

export interface TimedState {
  readonly state: TaskState;
  /** The time of the last event of each step, in ms since 1970. */
  readonly times: ReadonlyMap<string, number>;
  /** The time for a step that `times` lacks. */
  readonly startedAt: number;
  /** The store with the records of its calls. */
  readonly calls: CallStore;
  /** Returns true if the step has called `once`. Unknown for a row. */
  readonly hasUsedOnce?: (step: string) => Promise<boolean>;
}

const READS_AT_ONCE = 4;

/** Returns the effects by step. Those of maps and jobs are in other tasks. */
export async function readTaskEffects(
  task: TimedState,
  artifacts: ArtifactStore,
): Promise<(readonly [Step, FoundEffect[]])[]> {
  const { state, calls } = task;
  const journals = new Map<string, Promise<CallJournal>>();
  const open = (step: Step): Promise<CallJournal> =>
    journals.getOrInsertComputed(step.id, () => openJournalOf(state, step, calls));
  const effects = await listEffects(state, calls, { everyCall: true });
  return mapConcurrently(state.plan?.steps ?? [], READS_AT_ONCE, async (step) => {
    const listed = step.map ? [] : effects.filter((one) => one.step === step.id);
    return [step, await readStepEffects(task, step, listed, artifacts, open)] as const;
  });
}

export function effectKey(...parts: readonly (string | number)[]): string {
  return digest(JSON.stringify(parts), ROW_KEY_LENGTH);
}

export function ownerOfState({ tenant, context }: TaskState): Pick<EffectRow, 'tenant' | 'user'> {
  const user = [['user', 'id'], ['user'], ['userId']]
    .map((path) => valueAt(context, path))
    .find((value) => typeof value === 'string' || typeof value === 'number');
  return omitUndefined({ tenant, user: user === undefined ? undefined : String(user) });
}

/** Erased or damaged data must not hide the other effects. */
export function unlessDamaged(error: unknown): undefined {
  if (!DAMAGED.includes(failureInfo(error).type)) throw error;
  return undefined;
}

async function readStepEffects(
  { state, times, startedAt, hasUsedOnce }: TimedState,
  step: Step,
  listed: readonly TaskEffect[],
  artifacts: ArtifactStore,
  open: (step: Step) => Promise<CallJournal>,
): Promise<FoundEffect[]> {
  const { id } = step;
  const time = times.get(id) ?? startedAt;
  const effects: FoundEffect[] = [];
  const add = (
    part: string,
    effect: Pick<FoundEffect, 'time' | 'tool' | 'input' | 'fate' | 'kind'>,
  ): void => {
    const { input, ...rest } = effect;
    const key = effectKey(state.root, id, part);
    effects.push({ key, ...ownerOfState(state), ...rest, ...omitUndefined({ input }) });
  };
  for (const effect of listed) {
    const { agent, kind } = effect;
    const fate = toFate(effect);
    if (kind === 'step') {
      add(agent, { time, ...(await describeStep(state, step, agent, artifacts, open)), fate, kind });
    } else if (effect.target !== 'memory') {
      // The calls of a memory are listed below, as changes to knowledge.
      const { journal, entry } = effect;
      const input = await readToolInput(journal, entry);
      add(`${agent} ${entry.call}`, { time: entry.at ?? time, tool: entry.name, input, fate, kind });
    }
  }
  const hasAgent = step.agent !== undefined && step.agent !== PERSON && !step.wait && !step.map;
  // A tool that claims to read may still call `once`. Only the ledger has the names of those effects.
  if (effects.length === 0 && hasAgent && !step.run && (await hasUsedOnce?.(id)))
    add('once', { time, tool: `${actorOf(state, step)} (once)`, fate: 'noCompensate' });
  const changes = (await readKnowledgeEffects(state, id, artifacts).catch(unlessDamaged)) ?? [];
  for (const [index, change] of changes.entries()) add(`change ${index}`, { ...change, time });
  return effects;
}

function toFate({ undo, outcome }: TaskEffect): FoundEffect['fate'] {
  switch (undo) {
    case 'undoable':
      return 'compensated';
    case 'undone':
      return 'gone';
    case 'skipped':
    case 'pivot':
      return undo;
    case 'none':
      return outcome === 'completed' ? 'noCompensate' : outcome;
    default:
      return assertNever(undo);
  }
}

/** Returns the name and the input of a step's agent. For a tool with `compensate`, it returns those of the tool. */
async function describeStep(
  state: TaskState,
  step: Step,
  agent: string,
  artifacts: ArtifactStore,
  open: (step: Step) => Promise<CallJournal>,
): Promise<Pick<FoundEffect, 'tool' | 'input'>> {
  const input = await readStepInput(state, step, artifacts).catch(unlessDamaged);
  const caller = isToolAgentName(agent) && step.call ? planStep(state, step.call.by) : undefined;
  if (caller === undefined) return { tool: agent, input };
  const call = (await open(caller)).entryAt(step.call?.place ?? '');
  // The name of a tool's agent has the tool's name only in kebab case.
  return { tool: call?.name ?? shortAgentName(agent), input: valueAt(input, ['input']) };
}

async function readStepInput(state: TaskState, step: Step, artifacts: ArtifactStore): Promise<unknown> {
  if (step.storedInput) return load(artifacts, step.storedInput);
  const inputs = stepInputs(state, step);
  return actInput(inputs, await loadAll(artifacts, inputs.outputs));
}
