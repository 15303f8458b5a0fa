/** The outside ledger: the effects, payments and attempts that really happened. It never reads a task's state. */
import type { AgentContext } from '../../src/activities/agent-context';
import { type RowScript, type StepScript, allSteps, mayFail } from './scenario';

/** The outputs that a caller got, in the order of its steps. Null stands for a caught failure. */
export type Outputs = readonly unknown[];

export interface Effect {
  /** The idempotency key and the agent. It is also the output of the step. */
  readonly id: string;
  readonly step: StepScript;
  /** Ids of the effects that this one builds on. */
  readonly needs: readonly string[];
  readonly resolutions: number;
}

export interface SeenAttempt {
  readonly signal: AbortSignal;
  /** True if a budget ended the attempt. */
  isExempt: boolean;
}

/** Returns the idempotency key in the id of an effect, without the part that only the replacement has. */
function sharedKeyOf(id: string): string {
  const [key = ''] = id.split(' ');
  return key.replace('~backup/', '/');
}

export class World {
  readonly violations: string[] = [];
  /** Ids of the effects whose agents have returned an output, with the outputs of their delegates. */
  readonly succeeded = new Map<string, Outputs>();
  readonly approved = new Set<string>();
  readonly payments: string[] = [];
  readonly limits = { calls: Infinity, steps: Infinity };
  /** Number of calls that the account has as used or reserved. Undefined if it has had no message. */
  charged: number | undefined;
  /** Number of budget blocks that workers have asked for. */
  blocks = 0;
  /** True once the user has fixed the causes of all failures. */
  isRepaired = false;
  /** True after a fault that can lose an attempt or its checkpoint. */
  hasLostWork = false;
  /** True if a replaced worker may still run. */
  hasZombie = false;
  private readonly effects = new Map<string, Effect>();
  private readonly undone = new Set<string>();
  private readonly fences = new Map<string, number>();
  private readonly attempts = new Map<string, SeenAttempt[]>();
  private readonly startedKeys = new Set<string>();

  /** `isRecorded`: returns true if the store has the result of the call `id`. */
  constructor(
    readonly isRecorded: (id: string) => boolean = () => false,
    readonly trace: (line: string) => void = () => undefined,
  ) {}

  check(holds: boolean, violation: string): void {
    if (holds) return;
    this.violations.push(violation);
    this.trace(`VIOLATION ${violation}`);
  }

  /** Counts an attempt of a step or compensation. Interrupted attempts do not count. */
  attempt(id: string, maximum: number, context: AgentContext): SeenAttempt {
    this.trace(`attempt ${context.attempt} of ${id}`);
    const key = `${id} ${context.resolutions} ${this.isRepaired}`;
    const earlier = this.attempts.get(key) ?? [];
    const counted = earlier.filter(({ signal, isExempt }) => !signal.aborted && !isExempt);
    this.check(counted.length < maximum, `More than ${maximum} attempts without a person: ${id}`);
    const needsCheckpoint = earlier.length > 0 && !this.hasLostWork;
    this.check(!needsCheckpoint || context.lastCheckpoint === id, `Checkpoint lost: ${id}`);
    context.checkpoint(id);
    const attempt = { signal: context.signal, isExempt: false };
    this.attempts.set(key, [...earlier, attempt]);
    return attempt;
  }

  start(step: StepScript, key: string): void {
    this.check(step.approval === 'none' || this.approved.has(step.id), `Step without approval: ${key}`);
    this.check(this.startedKeys.add(key).size <= this.limits.steps, `Budget of steps exceeded: ${key}`);
  }

  pay(id: string): void {
    this.trace(`pay ${id}`);
    this.check(this.payments.push(id) <= this.limits.calls, `Budget of calls exceeded: ${id}`);
    this.checkCharged();
  }

  checkCharged(): void {
    const { charged = Infinity, payments } = this;
    this.check(charged >= payments.length, `${payments.length} calls paid, but ${charged} charged`);
  }

  /**
   * Returns a fencing token. No ledger can stop a request that a replaced worker is about to send, so the
   * service rejects it if the effect was looked up or undone since.
   */
  tokenOf(id: string): number {
    return this.fences.get(id) ?? 0;
  }

  lookUp(id: string): boolean {
    this.fences.set(id, this.tokenOf(id) + 1);
    return this.effects.has(id);
  }

  apply(effect: Effect, token: number): void {
    const { id, step, needs, resolutions } = effect;
    if (this.hasZombie && token !== this.tokenOf(id)) throw new Error('The fencing token is out of date');
    this.trace(`apply ${id}`);
    const before = this.effects.get(id);
    // A person who chooses `retry` accepts that the effect runs again.
    this.check(step.effect === 'keyed' || before?.resolutions !== resolutions, `Effect twice: ${id}`);
    this.check(!this.undone.has(id), `Effect after its compensation: ${id}`);
    for (const need of needs) this.check(this.effects.has(need), `Effect on top of a missing one: ${id}`);
    // A replacement has its own key, and the failed agent's effect stays until the row ends.
    const twin = this.effectsOf([step]).find((one) => sharedKeyOf(one.id) !== sharedKeyOf(id));
    this.check(twin === undefined, `Effect twice, under two keys: ${id}`);
    this.effects.set(id, effect);
  }

  undo(id: string): void {
    this.trace(`undo ${id}`);
    this.lookUp(id);
    for (const { needs } of this.effects.values())
      this.check(!needs.includes(id), `Undone before its dependant: ${id}`);
    this.effects.delete(id);
    this.undone.add(id);
  }

  /** Returns the effects of `steps` that are in place. */
  effectsOf(steps: RowScript): Effect[] {
    return [...this.effects.values()].filter(({ step }) => steps.some(({ id }) => id === step.id));
  }

  /** Checks the effects and the result of a completed row. Returns the steps that were not given up. */
  checkAll(row: RowScript, result: unknown): RowScript {
    if (Array.isArray(result)) return this.checkOutputs(row, result);
    // A plan returns only its last output.
    const outputOf = (step: StepScript): unknown =>
      this.effectsOf([step]).findLast(({ id }) => this.succeeded.has(id))?.id;
    return this.checkOutputs(row, [...row.slice(0, -1).map(outputOf), result]);
  }

  private checkOutputs(steps: RowScript, outputs: Outputs): RowScript {
    return steps.flatMap((step, index) => {
      if (step.isCaught && outputs[index] === null) {
        this.checkNothing([step]);
        this.check(this.hasLostWork || mayFail([step]), `Failure without a cause: ${step.id}`);
        return [];
      }
      const effect = this.effectsOf([step]).find(({ id }) => id === outputs[index]);
      const delegated = effect && this.succeeded.get(effect.id);
      this.check(delegated !== undefined, `Success reported without a step: ${step.id}`);
      for (const { id } of this.effectsOf([step]))
        this.check(id === effect?.id, `Effect of a replaced agent not undone: ${id}`);
      return [step, ...this.checkOutputs(step.delegates, delegated ?? [])];
    });
  }

  checkNothing(row: RowScript): void {
    for (const { id } of this.effectsOf(allSteps(row))) this.check(false, `Effect not undone: ${id}`);
  }

  /** Describes the end of a row without its keys, for comparison with another run. */
  endingOf(row: RowScript, kind: string): string {
    const effects = this.effectsOf(allSteps(row)).map(({ id, step }) => `${step.id} by ${id.split(' ')[1]}`);
    return [kind, ...effects.sort()].join(', ');
  }
}
