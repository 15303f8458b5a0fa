/**
 * The effect ledger in a bucket or a database. Each action has one object with its effects and its tombstone. A change
 * replaces the whole object, but only if its version is still the one that was read. If two
 * workers write at the same time, one of them starts over.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { CadreError } from '../../core/errors/failures';
import type { Stored } from '../../core/values/stored';
import type {
  ActionRecord,
  Effect,
  EffectLedger,
  EffectRecord,
  EffectStanding,
  Intent,
  Settlement,
} from './effect-ledger';
import { storedName } from '../encryption/effect-name';
import { omitUndefined } from '../../core/values/omit-undefined';
import { digest } from '../../util/digest';

/** The place that keeps the objects. */
export interface ActionObjects {
  readonly location: string;
  read(path: string): Promise<{ readonly revision: string; readonly content: string } | undefined>;
  /** Returns the new revision, which is empty if it is unknown. Returns undefined if the object has another one. */
  replace(path: string, revision: string | undefined, content: string): Promise<string | undefined>;
}

/** Reads an action without an object from an earlier ledger. */
export type ReadEarlier = (action: string) => Promise<ActionRecord>;

/** Content of an action's object. */
interface ActionObject extends ActionRecord {
  readonly version: 1;
  readonly action: string;
}

/** The last record of an action that this process has written or read. */
interface KnownRecord {
  readonly record: ActionRecord;
  /** Present if the last request has written `record`. The next change then needs no read. */
  readonly revision: string | undefined;
}

/** `to`: the new record. Undefined if nothing changes. */
interface Change<Result> {
  readonly to?: ActionRecord;
  readonly result: Result;
}

/**
 * Maximum number of tries while other workers write the same object, and the longest pause between them in
 * ms.
 */
const CONFLICTS_MAXIMUM = 50;
const PAUSE_MAXIMUM = 100;
/** Number of recently used objects to remember. */
const KNOWN_MAXIMUM = 1000;

/** An {@link EffectLedger} for workers on several machines. */
export class VersionedLedger implements EffectLedger {
  /** Address of the ledger, for messages. */
  readonly location: string;
  private readonly known = new Map<string, KnownRecord>();
  /** The last change of each action in this process. The next change waits for it. */
  private readonly turns = new Map<string, Promise<undefined>>();

  constructor(
    private readonly objects: ActionObjects,
    private readonly earlier?: ReadEarlier,
  ) {
    this.location = objects.location;
  }

  begin(effect: Effect, intent: Intent, replaces?: string): Promise<EffectStanding> {
    return this.change<EffectStanding>(effect.action, (record) => {
      if (record.undoneAt !== undefined) return { result: { kind: 'undone' } };
      const { intent: open, outcome } = effectIn(record, effect) ?? {};
      if (outcome !== undefined) return { result: { kind: 'done', outcome } };
      if (open?.id === intent.id) return { result: { kind: 'fresh' } };
      if (open !== undefined && open.id !== replaces) return { result: { kind: 'unknown', intent: open } };
      return { to: withEffect(record, { ...keyOf(record, effect), intent }), result: { kind: 'fresh' } };
    });
  }

  settle(effect: Effect, outcome: Stored): Promise<Settlement> {
    return this.change(effect.action, (record) => {
      const undone = record.undoneAt !== undefined;
      const known = effectIn(record, effect);
      if (known?.outcome !== undefined) return { result: { outcome: known.outcome, undone } };
      const settled = { ...keyOf(record, effect), ...known, outcome };
      return { to: withEffect(record, settled), result: { outcome, undone } };
    });
  }

  withdraw(effect: Effect, intentId: string): Promise<void> {
    return this.change(effect.action, (record) => {
      const known = effectIn(record, effect);
      if (known?.intent?.id !== intentId || known.outcome !== undefined) return { result: undefined };
      return {
        to: { ...record, effects: record.effects.filter((one) => one !== known) },
        result: undefined,
      };
    });
  }

  tombstone(action: string): Promise<void> {
    return this.change(action, (record) =>
      record.undoneAt === undefined
        ? { to: { ...record, undoneAt: Date.now() }, result: undefined }
        : { result: undefined },
    );
  }

  erase(action: string): Promise<number> {
    return this.change(action, ({ effects, undoneAt = Date.now() }) =>
      effects.length === 0 ? { result: 0 } : { to: { effects: [], undoneAt }, result: effects.length },
    );
  }

  async isTombstoned(action: string): Promise<boolean> {
    const { record } = await this.read(action);
    return record.undoneAt !== undefined;
  }

  /**
   * Runs the changes of an action one after the other. In parallel, they would conflict and have to be
   * repeated.
   */
  private change<Result>(action: string, decide: (record: ActionRecord) => Change<Result>): Promise<Result> {
    const before = this.turns.get(action) ?? Promise.resolve();
    const turn = before.then(() => this.decideAndWrite(action, decide));
    const over = turn.then(
      () => undefined,
      () => undefined,
    );
    this.turns.set(action, over);
    void over.then(() => this.turns.get(action) === over && this.turns.delete(action));
    return turn;
  }

  /**
   * Applies `decide` to the current record and writes the result. Starts over if another worker has changed
   * the record since the read.
   */
  private async decideAndWrite<Result>(
    action: string,
    decide: (record: ActionRecord) => Change<Result>,
  ): Promise<Result> {
    const remembered = this.known.get(action);
    let standing = remembered?.revision === undefined ? await this.read(action) : remembered;
    const firstRevision = standing.revision;
    for (let tries = 1; tries <= CONFLICTS_MAXIMUM; tries += 1) {
      const record = withLostOutcomes(standing.record, remembered?.record);
      const { to = record === standing.record ? undefined : record, result } = decide(record);
      // The outcomes must stay known even if a request fails, so that a later change can restore them.
      this.remember(action, { record, revision: undefined });
      if (to === undefined) {
        // The remembered record may be out of date, so read it again before answering that nothing changes.
        if (standing !== remembered) return result;
      } else if (await this.replace(action, standing.revision, to)) return result;
      if (to !== undefined && tries > 1) await delay(Math.random() * PAUSE_MAXIMUM);
      standing = await this.read(action);
    }
    const reason =
      standing.revision === firstRevision
        ? 'the server refuses conditional writes'
        : 'other workers keep changing it';
    throw new CadreError(
      'LedgerUnavailable',
      `Cannot write ${actionPath(action)} in ${this.location}: ${reason}`,
    );
  }

  /** Returns false if the object has another version. */
  private async replace(
    action: string,
    revision: string | undefined,
    record: ActionRecord,
  ): Promise<boolean> {
    const written = await this.objects.replace(actionPath(action), revision, encodeAction(action, record));
    if (written === undefined) return false;
    this.remember(action, { record, revision: written === '' ? undefined : written });
    return true;
  }

  private remember(action: string, known: KnownRecord): void {
    this.known.delete(action);
    this.known.set(action, known);
    for (const oldest of this.known.keys()) {
      if (this.known.size <= KNOWN_MAXIMUM) break;
      this.known.delete(oldest);
    }
  }

  /** `revision` is undefined if there is no object. */
  protected async read(action: string): Promise<{ revision: string | undefined; record: ActionRecord }> {
    const found = await this.objects.read(actionPath(action));
    if (found !== undefined) return { revision: found.revision, record: this.decode(action, found.content) };
    return { revision: undefined, record: (await this.earlier?.(action)) ?? { effects: [] } };
  }

  private decode(action: string, content: string): ActionRecord {
    const record = JSON.parse(content) as ActionObject;
    if (record.version === 1 && record.action === action) return record;
    const message = `${actionPath(action)} in ${this.location} is not a version 1 record of the action "${action}"`;
    throw new CadreError('LedgerUnavailable', message);
  }
}

/**
 * Returns the path of an action's object. It contains a hash, because idempotency keys may have characters
 * that are not allowed in a path.
 */
export function actionPath(action: string): string {
  const hash = digest(action);
  return `effects/${hash.slice(0, 2)}/${hash.slice(2)}.json`;
}

export function encodeAction(action: string, { undoneAt, effects }: ActionRecord): string {
  const object: ActionObject = {
    version: 1,
    action,
    ...omitUndefined({ undoneAt }),
    effects,
  };
  return JSON.stringify(object);
}

/**
 * Adds the outcomes that this process has seen and a restore has removed. Otherwise its next effect would hide the
 * loss from later attempts. Only an erasure removes an outcome, and that leaves a tombstone.
 */
function withLostOutcomes(stored: ActionRecord, seen: ActionRecord | undefined): ActionRecord {
  if (seen === undefined || seen === stored || stored.undoneAt !== undefined) return stored;
  const isStored = ({ agent, name }: EffectRecord): boolean =>
    stored.effects.some((one) => one.agent === agent && one.name === name && one.outcome !== undefined);
  return seen.effects.filter((one) => one.outcome !== undefined && !isStored(one)).reduce(withEffect, stored);
}

function keyOf({ effects }: ActionRecord, effect: Effect): Pick<Effect, 'agent' | 'name'> {
  const { agent } = effect;
  const exists = (name: string): boolean => effects.some((one) => one.agent === agent && one.name === name);
  return { agent, name: storedName(effect, exists) };
}

function effectIn(record: ActionRecord, effect: Effect): EffectRecord | undefined {
  const { agent, name } = keyOf(record, effect);
  return record.effects.find((one) => one.agent === agent && one.name === name);
}

/** Returns `record` with `effect` added, or replaced if it already has an effect of that agent and name. */
function withEffect(record: ActionRecord, effect: EffectRecord): ActionRecord {
  const others = record.effects.filter((one) => one.agent !== effect.agent || one.name !== effect.name);
  return { ...record, effects: [...others, effect] };
}
