/** Reads the effects in the state of one task or row. Each has the fate that it gets if the task is undone. */
import { openJournalOf } from '../../../../client/task/effects';
import { failureInfo } from '../../../../core/errors/failure-info';
import { valueAt } from '../../../../core/values/json';
import { PERSON } from '../../../../core/naming/names';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { DAMAGED } from '../../../../core/errors/store-outage';
import type { Step } from '../../../../core/task/plan';
import {
  type TaskState,
  actorOf,
  assignmentOf,
  pivotPassed,
  policyOf,
  stepState,
} from '../../../../core/event-log/state';
import { actInput, stepInputs } from '../../../../core/task/step-inputs';
import type { ArtifactStore } from '../../../../storage/artifact-store';
import type { CallJournal } from '../../../../storage/calls/call-journal';
import type { CallStore } from '../../../../storage/calls/call-places';
import { load, loadAll } from '../../../../storage/stored-values';
import { digest } from '../../../../util/digest';
import { mapConcurrently } from '../../../../util/map-concurrently';
import { type EffectRow, type Fate, ROW_KEY_LENGTH } from '../../core/effect-rows';
import { readKnowledgeEffects } from './knowledge-effects';
import { readToolEffects } from './tool-effects';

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
  const journals = new Map<string, Promise<CallJournal>>();
  const open = (step: Step, agent: string): Promise<CallJournal> => {
    const name = `${step.id} ${agent}`;
    const journal = journals.get(name) ?? openJournalOf(task.state, step, task.calls, agent);
    journals.set(name, journal);
    return journal;
  };
  return mapConcurrently(
    task.state.plan?.steps ?? [],
    READS_AT_ONCE,
    async (step) => [step, await readStepEffects(task, step, artifacts, open)] as const,
  );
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
  artifacts: ArtifactStore,
  open: (step: Step, agent: string) => Promise<CallJournal>,
): Promise<FoundEffect[]> {
  const { id } = step;
  const time = times.get(id) ?? startedAt;
  const effects: FoundEffect[] = [];
  const add = (
    place: string,
    effect: Pick<FoundEffect, 'time' | 'tool' | 'input' | 'fate' | 'kind'>,
  ): void => {
    const { input, ...rest } = effect;
    const key = effectKey(state.root, id, place);
    effects.push({ key, ...ownerOfState(state), ...rest, ...omitUndefined({ input }) });
  };
  const hasAgent = step.agent !== undefined && step.agent !== PERSON && !step.wait && !step.map;
  const agents = hasAgent ? [...(assignmentOf(state, id)?.before ?? []), actorOf(state, step)] : [];
  for (const agent of new Set(agents)) {
    const fate = fateOfStep(state, step, agent);
    if (fate !== undefined) {
      const given = await readStepInput(state, step, artifacts).catch(unlessDamaged);
      const caller = isToolStep(agent)
        ? state.plan?.steps.find((one) => one.id === step.call?.by)
        : undefined;
      const call = caller && (await open(caller, actorOf(state, caller))).entryAt(step.call?.place ?? '');
      // The name of a tool's agent has the tool's name only in kebab case.
      const tool = caller ? (call?.name ?? agent.slice(agent.indexOf('--') + 2)) : agent;
      add(agent, { time, tool, input: caller ? valueAt(given, ['input']) : given, fate, kind: 'step' });
    }
    if (step.run || isToolStep(agent) || isStacked(state, id, agent)) continue;
    for (const { call, ...effect } of await readToolEffects(await open(step, agent), agent))
      add(`${agent} ${call}`, { ...effect, time: effect.time ?? time, kind: 'tool' });
  }
  // A tool that claims to read may still call `once`. Only the ledger has the names of those effects.
  if (effects.length === 0 && hasAgent && !step.run && (await hasUsedOnce?.(id)))
    add('once', { time, tool: `${actorOf(state, step)} (once)`, fate: 'noCompensate' });
  const changes = (await readKnowledgeEffects(state, id, artifacts).catch(unlessDamaged)) ?? [];
  for (const [index, change] of changes.entries()) add(`change ${index}`, { ...change, time });
  return effects;
}

/** Returns undefined if the step itself is no effect. A model agent has effects only through its tools and delegates. */
function fateOfStep(state: TaskState, step: Step, agent: string): FoundEffect['fate'] | undefined {
  const { id } = step;
  const settled = state.compensations?.find((one) => one.step === id && one.agent === agent)?.kind;
  if (settled === 'undone') return 'gone';
  if (settled === 'skipped') return 'skipped';
  if (isStacked(state, id, agent)) return 'compensated';
  if (step.run || policyOf(state, agent)?.perCall !== undefined) return undefined;
  const now = stepState(state, id);
  if (agent !== actorOf(state, step)) return state.attempted?.[id] ? 'threw' : undefined;
  if (now.kind === 'completed' && now.skipped === undefined)
    return pivotPassed(state) && policyOf(state, agent)?.compensation ? 'pivot' : 'noCompensate';
  if (now.kind === 'cancelled' || 'dismissed' in now) return 'interrupted';
  if (['scheduled', 'suspended', 'asking'].includes(now.kind))
    return state.phase.kind === 'terminated' ? 'interrupted' : 'running';
  return state.attempted?.[id] ? 'threw' : undefined;
}

function isStacked({ stack = [] }: TaskState, step: string, agent: string): boolean {
  return stack.some((one) => one.step === step && one.agent === agent);
}

function isToolStep(agent: string): boolean {
  return agent.includes('--');
}

async function readStepInput(state: TaskState, step: Step, artifacts: ArtifactStore): Promise<unknown> {
  if (step.storedInput) return load(artifacts, step.storedInput);
  const inputs = stepInputs(state, step);
  return actInput(inputs, await loadAll(artifacts, inputs.outputs));
}
