/** Random tasks, and the things that a user does to their batch. */
import { Random } from '../support/random';

export interface StepScript {
  /** Unique in the scenario. */
  readonly id: string;
  readonly needs: readonly string[];
  readonly kind: 'compensable' | 'pivot' | 'retryable';
  /** `keyed`: the service ignores a repeated key. The others use `once`, without or with `reconcile`. */
  readonly effect: 'keyed' | 'once' | 'reconciled';
  /** Failures stop when a person retries the step or its row. `refused` and `lostReply` hit the first attempt. */
  readonly failure: 'none' | 'refused' | 'lostReply' | 'beforeEffect' | 'afterEffect' | 'final';
  /** Number of attempts of the compensation that fail. */
  readonly undoFailures: number;
  readonly attempts: number;
  /** In ms. */
  readonly duration: number;
  readonly approval: 'none' | 'yes' | 'no';
  readonly asks: boolean;
  readonly calls: boolean;
  readonly learns: boolean;
  /** True if another agent can take the step after a failure. */
  readonly hasBackup: boolean;
  /** True if the caller catches the failure of the step, and continues without it. */
  readonly isCaught: boolean;
  /** Steps that the agent calls after its own effect. */
  readonly delegates: RowScript;
}

export type RowScript = readonly StepScript[];

export interface Scenario {
  readonly rows: readonly RowScript[];
  /** `planned`: the steps are a plan. `called`: the function `run` calls them. */
  readonly task: 'planned' | 'called';
  /** False if each pass replays the function from its start. */
  readonly caches: boolean;
  readonly atOnce: number;
  /** The budget allows one call or step at first, and one more after each stop. `blocks`: it has room for blocks. */
  readonly budget: 'none' | 'calls' | 'steps' | 'blocks';
  /** The batch is cancelled at the fault point with this number, and later continued. */
  readonly cancel: { readonly at: number; readonly undo: boolean } | undefined;
  readonly retriesFailed: boolean;
}

/** Each level of delegation adds a letter to the id, so this allows two levels. */
const ID_LENGTH = 4;

/** Scenarios from this number on make enough calls for budget blocks. */
export const BLOCK_SCENARIOS = 1_000_000;

export function randomScenario(seed: number): Scenario {
  const random = new Random(seed);
  if (seed >= BLOCK_SCENARIOS) return blockScenario(random);
  const cancel = { at: Math.floor(random.between(0, 24)), undo: chance(random, 0.6) };
  const task = random.oneOf(['planned', 'called'] as const);
  return {
    task,
    caches: chance(random, 0.5),
    rows: Array.from({ length: random.oneOf([1, 1, 1, 1, 2]) }, (_, row) =>
      randomRow(random, row + 1, task === 'called'),
    ),
    atOnce: random.oneOf([1, 2]),
    budget: random.oneOf(['none', 'none', 'none', 'calls', 'steps'] as const),
    cancel: chance(random, 0.3) ? cancel : undefined,
    retriesFailed: chance(random, 0.5),
  };
}

function blockScenario(random: Random): Scenario {
  const cancel = { at: Math.floor(random.between(40, 200)), undo: chance(random, 0.5) };
  return {
    task: 'planned',
    caches: true,
    rows: Array.from({ length: 9 }, (_, row) =>
      randomRow(random, row + 1, false).map((step) => ({ ...step, calls: true })),
    ),
    atOnce: 4,
    budget: 'blocks',
    cancel: chance(random, 0.3) ? cancel : undefined,
    retriesFailed: chance(random, 0.5),
  };
}

function randomRow(random: Random, row: number, isCalled: boolean): RowScript {
  const ids = ['a', 'b', 'c', 'd'].slice(0, random.oneOf([1, 2, 2, 3, 3, 4])).map((name) => name + row);
  const pivot = chance(random, 0.4) ? ids.indexOf(random.oneOf(ids)) : Infinity;
  return ids.map((id, index) => ({
    ...randomStep(
      random,
      id,
      index < pivot ? 'compensable' : index === pivot ? 'pivot' : 'retryable',
      isCalled,
    ),
    needs: ids.slice(0, index).filter((_, need) => index === pivot || need === pivot || chance(random, 0.5)),
  }));
}

function randomDelegates(random: Random, caller: string, kind: StepScript['kind']): RowScript {
  if (caller.length >= ID_LENGTH || !chance(random, 0.15)) return [];
  const ids = ['x', 'y', 'z'].slice(0, random.oneOf([1, 2, 2, 3])).map((name) => caller + name);
  return ids.map((id, index) => ({
    ...randomStep(random, id, kind === 'pivot' ? 'compensable' : kind, true),
    needs: ids.slice(0, index).filter(() => chance(random, 0.5)),
  }));
}

function randomStep(
  random: Random,
  id: string,
  kind: StepScript['kind'],
  isCalled: boolean,
): Omit<StepScript, 'needs'> {
  const delegates = randomDelegates(random, id, kind);
  return {
    id,
    kind,
    effect: random.oneOf(['keyed', 'once', 'reconciled'] as const),
    failure: chance(random, 0.35)
      ? random.oneOf(['refused', 'lostReply', 'beforeEffect', 'afterEffect', 'final'] as const)
      : 'none',
    undoFailures: random.oneOf([0, 0, 0, 0, 1, 2]),
    attempts: random.oneOf([1, 2, 3]),
    duration: random.oneOf([0, 3, 20]),
    approval: chance(random, 0.1) ? (kind !== 'retryable' && chance(random, 0.3) ? 'no' : 'yes') : 'none',
    asks: chance(random, 0.08),
    calls: chance(random, 0.35),
    learns: chance(random, 0.2),
    hasBackup: kind === 'compensable' && chance(random, 0.2),
    isCaught: isCalled && kind === 'compensable' && chance(random, 0.4),
    delegates: kind === 'pivot' ? withoutRefusals(delegates) : delegates,
  };
}

/** A pivot that has begun must complete, so a person who keeps refusing would be asked without end. */
function withoutRefusals(steps: RowScript): RowScript {
  return steps.map((step) => ({
    ...step,
    approval: step.approval === 'no' ? 'yes' : step.approval,
    delegates: withoutRefusals(step.delegates),
  }));
}

/** Returns the steps with their direct and indirect delegates. */
export function allSteps(steps: RowScript): RowScript {
  return steps.flatMap((step) => [step, ...allSteps(step.delegates)]);
}

/** Returns true if the script gives one of the steps a reason to fail. */
export function mayFail(steps: RowScript): boolean {
  return steps.some(
    ({ failure, approval, delegates }) =>
      failure !== 'none' || approval === 'no' || mayFail(delegates.filter(({ isCaught }) => !isCaught)),
  );
}

/** Returns the script of a step of the task, such as `a1.a1x` or `b1-2`. */
export function scriptOf(steps: RowScript, step: string): StepScript | undefined {
  return allSteps(steps).find(({ id }) => id === step.replaceAll(/^.*\.|-\d+$/g, ''));
}

export function chance(random: Random, probability: number): boolean {
  return random.between(0, 1) < probability;
}
