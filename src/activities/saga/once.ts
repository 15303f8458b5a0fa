/**
 * Runs an external effect once, over all attempts. The ledger records the intent before the effect, and the
 * outcome after it.
 *
 * 1. If there is an outcome, nothing runs.
 * 2. If there is only an intent, the effect runs again only if `reconcile` reports that it did not happen, or
 *    if a person chose `retry`. An attempt that is older than the intent does not call `reconcile`.
 * 3. If the action was undone, no effect starts and no outcome is returned.
 * 4. If the ledger has lost the last effect of earlier attempts, no effect starts.
 * 5. An effect that a replaced agent has begun under the same name starts only if a person agrees.
 * 6. A new effect starts only after Temporal has confirmed its step.
 * 7. An outcome has the changes that the effect has made to knowledge. Reading it makes them again.
 */
import { randomUUID } from 'node:crypto';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { assertNever, valueAt } from '../../core/values/json';
import type { RecordedEffect } from '../../core/attempt/recorded';
import { INLINE_MAXIMUM_BYTES, type Stored } from '../../core/values/stored';
import type { ArtifactStore } from '../../storage/artifact-store';
import type { Effect, EffectLedger, EffectStanding, Intent } from '../../storage/ledger/effect-ledger';
import { readEffect } from '../../storage/ledger/read-effect';
import { load, store } from '../../storage/stored-values';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import type { AgentLog } from '../agent-log';
import type { RecordCheck } from '../attempt/record-check';
import { LATE, within } from '../../util/waiting';
import type { CallbackChanges, ChangeRecorder, WithChanges } from '../crdt/callback-changes';

/** Options of {@link Once}. All fields are optional. */
export interface OnceOptions<Result> {
  /**
   * Checks whether the effect happened, if an earlier attempt started it and recorded no outcome. It must not
   * change anything. Its errors are retried like those of `act`. Default: the step fails with
   * `OutcomeUnknown` and waits for a person.
   */
  reconcile?: () => Promise<Reconciled<Result>>;
  /**
   * Returns true if the effect certainly did not happen after this error of `run`, such as a refused
   * connection. The next attempt then runs the effect again. Default: always false.
   */
  notApplied?: (error: unknown) => boolean;
  /** @internal True if a model repeats a tool call that threw. Its effects then have the names of the first try. */
  isSecondTry?: true;
}

export type Reconciled<Result> = { done: true; result: Result } | { done: false };

export type Once = <Result>(
  name: string,
  run: () => Promise<Result> | Result,
  options?: OnceOptions<Result>,
) => Promise<Result>;

/** Runs before a new effect, and throws if it must not start. Returns an outcome if that replaces the effect. */
export type EffectCheck = (name: string) => Promise<Stored | undefined>;

/** Action to which the effects belong, and the dependencies of its attempt. */
export interface OnceScope
  extends Pick<Effect, 'action' | 'agent'>,
    Pick<Intent, 'resolutions' | 'attemptAt'> {
  readonly ledger: EffectLedger;
  readonly artifacts: ArtifactStore;
  /** Aborts when no more effects may start. */
  readonly signal: AbortSignal;
  readonly log: AgentLog;
  /** Runs before the ledger gets an intent. */
  readonly onBegin?: () => Promise<void>;
  /** Resolves when a new effect may start. See `attempt/call-gate.ts`. */
  readonly confirm?: (() => Promise<void>) | undefined;
  /** Absent: a lost record counts as an effect that never began. */
  readonly check?: RecordCheck | undefined;
  /** Present if the agent has taken the step over from another. */
  readonly checkRepeat?: EffectCheck | undefined;
  /** Absent: outcomes have no changes to knowledge. */
  readonly recorder?: ChangeRecorder | undefined;
  /** Called when an outcome has been recorded. */
  readonly onSettled?: () => void;
}

/** Makes the `once` function of one attempt. */
export function makeOnce(scope: OnceScope): Once {
  const taken = new Set<string>();
  const last = new LastEffect(scope);
  return async (name, run, options = {}) => {
    checkEffect(name, run);
    refuseUnknownOptions('`once`', options, { reconcile: true, notApplied: true, isSecondTry: true });
    if (taken.has(name) && !options.isSecondTry) {
      throw new CadreError(
        'EffectInvalid',
        `The effect "${name}" has already run in this attempt: use a different name for each effect`,
      );
    }
    taken.add(name);
    try {
      return await new EffectRun(scope, last, name, run, options).execute();
    } catch (error) {
      taken.delete(name);
      throw error;
    }
  };
}

/**
 * Rejects every effect. For agents of the leader, which only decide: no person could be asked about an
 * unknown outcome.
 */
export const refuseEffect: Once = (name) =>
  Promise.reject(
    new CadreError(
      'EffectInvalid',
      `Only an agent that runs a step can have effects, so "${name}" did not run`,
    ),
  );

const NAME_MAXIMUM_LENGTH = 100;
/** Longest time in ms for which an effect keeps its intent while it waits for Temporal. */
const CONFIRMATION_WAIT = 250;

function checkEffect(name: unknown, run: unknown): void {
  if (typeof name !== 'string' || name === '' || name.length > NAME_MAXIMUM_LENGTH) {
    const got = JSON.stringify(name)?.slice(0, 80) ?? typeof name;
    throw new CadreError(
      'EffectInvalid',
      `Expected the name of an effect to be a text of 1 to ${NAME_MAXIMUM_LENGTH} characters, got ${got}`,
    );
  }
  if (typeof run !== 'function') {
    throw new CadreError('EffectInvalid', `Expected \`run\` of the effect "${name}" to be a function`);
  }
}

/** Finds out whether the ledger still has the last effect of earlier attempts. */
class LastEffect {
  private isKept: Promise<boolean> | undefined;

  constructor(private readonly scope: OnceScope) {}

  /**
   * Throws RecordsMissing unless the effect `name` may continue. An agent that runs again from its start reaches the
   * last effect before any new one, and then needs no request.
   */
  async check(name: string, standing: EffectStanding): Promise<void> {
    const { check } = this.scope;
    const last = check?.expected.effect;
    if (check === undefined || last === undefined) return;
    if (name === last.name) this.isKept ??= Promise.resolve(shows(standing, last));
    if (standing.kind === 'done' || standing.kind === 'undone') return;
    if (!(await (this.isKept ??= this.read(last)))) check.failForEffect(last);
  }

  private async read(last: RecordedEffect): Promise<boolean> {
    const { ledger, action, agent } = this.scope;
    return shows(await readEffect(ledger, { action, agent, name: last.name }, this.scope), last);
  }
}

/** Returns true if the ledger has all that an attempt wrote of the effect. An erased action counts as undone. */
function shows({ kind }: EffectStanding, { settled }: RecordedEffect): boolean {
  return kind === 'unknown' ? settled !== true : kind !== 'fresh';
}

class EffectRun<Result> {
  private readonly effect: Effect;
  private readonly intent: Intent;
  private readonly changes: CallbackChanges | undefined;

  constructor(
    private readonly scope: OnceScope,
    private readonly last: LastEffect,
    name: string,
    private readonly run: () => Promise<Result> | Result,
    private readonly options: OnceOptions<Result>,
  ) {
    const { action, agent, resolutions, attemptAt } = scope;
    this.effect = { action, agent, name };
    this.intent = { id: randomUUID(), resolutions, attemptAt };
    this.changes = scope.recorder?.open('effect', name);
  }

  async execute(replaces?: string): Promise<Result> {
    const { ledger } = this.scope;
    const standing = await (this.changes?.lookUp(() => this.begin(replaces)) ?? this.begin(replaces));
    let reused: Stored | undefined;
    let late: { readonly confirmation: Promise<void> } | undefined;
    try {
      await this.last.check(this.effect.name, standing);
      if (standing.kind === 'fresh') reused = await this.scope.checkRepeat?.(this.effect.name);
      if (standing.kind === 'fresh' && reused === undefined) late = await this.confirmQuickly();
    } catch (error) {
      if (standing.kind === 'fresh') await ledger.withdraw(this.effect, this.intent.id);
      throw error;
    }
    switch (standing.kind) {
      case 'fresh':
        if (late !== undefined) return this.executeAfter(late.confirmation);
        this.scope.check?.effectBegun(this.effect.name);
        return this.settle(await this.collect(() => (reused === undefined ? this.act() : this.read(reused))));
      case 'done':
        this.scope.check?.effectFound(this.effect.name);
        return this.read(standing.outcome);
      case 'unknown':
        return this.resume(standing.intent);
      case 'undone':
        throw actionUndone(this.effect.action);
      default:
        return assertNever(standing);
    }
  }

  private async begin(replaces: string | undefined): Promise<EffectStanding> {
    const { ledger, signal, onBegin } = this.scope;
    signal.throwIfAborted();
    await onBegin?.();
    signal.throwIfAborted();
    return ledger.begin(this.effect, this.intent, replaces);
  }

  /** Runs code that a later attempt skips, so that the outcome gets its changes to knowledge. */
  private collect<Value>(callback: () => Promise<Value>): Promise<Value> {
    return this.changes?.collect(callback) ?? callback();
  }

  /** Returns the result in an earlier outcome, and replays its changes. */
  private async read(outcome: Stored & WithChanges): Promise<Result> {
    const loadResult = (): Promise<Result> => load(this.scope.artifacts, outcome as Stored<Result>);
    if (this.changes === undefined) return loadResult();
    const result = await this.changes.lookUp(loadResult);
    await this.changes.replay(outcome);
    return result;
  }

  /** Returns undefined if the effect may start now. */
  private async confirmQuickly(): Promise<{ readonly confirmation: Promise<void> } | undefined> {
    const confirmation = this.scope.confirm?.();
    if (confirmation === undefined) return undefined;
    return (await within(confirmation, CONFIRMATION_WAIT)) === LATE ? { confirmation } : undefined;
  }

  /** Waits without an intent. The attempt may time out in an outage, and the next one would then have to ask a person. */
  private async executeAfter(confirmation: Promise<void>): Promise<Result> {
    const { scope, last, effect, run, options } = this;
    await scope.ledger.withdraw(effect, this.intent.id);
    await confirmation;
    return new EffectRun({ ...scope, confirm: undefined }, last, effect.name, run, options).execute();
  }

  private async act(): Promise<Result> {
    try {
      return await this.run();
    } catch (error) {
      if (this.options.notApplied?.(error) === true) {
        this.scope.check?.effectWithdrawn(this.effect.name);
        await this.scope.ledger.withdraw(this.effect, this.intent.id);
      }
      throw error;
    }
  }

  /** Continues after an intent without an outcome. */
  private async resume(open: Intent): Promise<Result> {
    const { resolutions, attemptAt } = this.intent;
    if (open.resolutions < resolutions) return this.execute(open.id);
    const older = open.resolutions > resolutions || open.attemptAt > attemptAt;
    const reconcile = this.options.reconcile?.bind(this.options);
    if (older || reconcile === undefined) throw this.outcomeUnknown(open);
    const reconciled = await this.collect(reconcile);
    return reconciled.done ? this.settle(reconciled.result) : this.execute(open.id);
  }

  /** Records the result as JSON, so that every attempt returns the same value. */
  private async settle(result: Result): Promise<Result> {
    const { ledger, artifacts, log, onSettled } = this.scope;
    const given: Stored<Result> =
      result === undefined ? { value: result } : await store(artifacts, result, INLINE_MAXIMUM_BYTES);
    const changes = await this.changes?.store();
    const { outcome, undone } = await ledger.settle(this.effect, { ...given, ...changes });
    this.scope.check?.effectSettled(this.effect.name);
    if (undone) {
      log.warn('An effect finished after its action was undone, and may still be in place', {
        ...this.effect,
      });
      throw actionUndone(this.effect.action, { lateEffect: this.effect.name });
    }
    onSettled?.();
    return load(artifacts, outcome as Stored<Result>);
  }

  private outcomeUnknown(open: Intent): CadreError {
    const { name } = this.effect;
    const begun = new Date(open.attemptAt).toISOString();
    return new CadreError(
      'OutcomeUnknown',
      `It is unknown whether the effect "${name}" happened: the attempt of ${begun} started it but recorded no outcome`,
      { details: { effect: name, attemptAt: begun } },
    );
  }
}

/** Returns the error of an attempt whose action was undone. `action`: its idempotency key. */
export function actionUndone(action: string, details?: { readonly lateEffect: string }): CadreError {
  return new CadreError('ActionUndone', `The action ${action} was undone before this attempt ended`, {
    ...(details && { details }),
  });
}

/** Returns true for the error of an effect that has finished after its action was undone. */
export function isLateEffect(error: unknown): boolean {
  return (
    isCadreError(error) &&
    error.type === 'ActionUndone' &&
    valueAt(error.details, ['lateEffect']) !== undefined
  );
}
