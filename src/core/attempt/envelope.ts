import type { Spending } from '../budget/budget';
import { LEADER_WORK, type LeaderWork } from '../naming/names';
import type { TaskScope } from '../task/task-scope';

/**
 * The purpose of an activity: an agent's action, its compensation, the leader's work, the leadership itself,
 * or a lock.
 */
export type EnvelopeKind = 'act' | 'undo' | 'lead' | 'lock' | LeaderWork;

const KINDS: readonly EnvelopeKind[] = ['act', 'undo', 'lead', 'lock', ...LEADER_WORK];

/**
 * The first argument of every activity. The log is derived from it, and histories store it permanently. Only
 * add fields, and never change their meaning.
 */
export interface Envelope extends TaskScope {
  /** Identifies the first execution of the work. See {@link idempotencyKey}. */
  readonly root: string;
  /** The step's id in the plan, or `<id>/<number>` for a ballot. For other work, its name, such as `plan`. */
  readonly step: string;
  readonly kind: EnvelopeKind;
  /** Term of the leader that decided this, used as a fencing token. 0 before the task has had a leader. */
  readonly term: number;
  readonly version: 1;
  /** The task's budget. Absent if there are no limits. */
  readonly budget?: Spending;
  /** @internal Present if the work uses the knowledge of its tenant. Absent without a tenant, and up to 0.7.0. */
  readonly hasTenantKnowledge?: true;
  /** @internal Present for the undo of failed work, after which the task continues. */
  readonly early?: true;
  /** @internal Present for a repeated undo, which has its own root: the idempotency key of the action that it undoes. */
  readonly action?: string;
  /** @internal Present with `action` if a person has allowed the undo to use its new idempotency key. */
  readonly allowsNewKey?: true;
}

/** Returns true if an activity's first argument is an envelope that this build can read. */
export function isEnvelope(value: unknown): value is Envelope {
  const envelope = value as Envelope | null | undefined;
  return (
    typeof envelope === 'object' &&
    envelope !== null &&
    envelope.version === 1 &&
    typeof envelope.root === 'string' &&
    typeof envelope.step === 'string' &&
    typeof envelope.term === 'number' &&
    KINDS.includes(envelope.kind)
  );
}

/**
 * Returns the idempotency key of an action. It is the same for every attempt on any worker, also after a
 * continue-as-new. It is different for another step, for a compensation and for a fork. Pass it to external
 * services.
 */
export function idempotencyKey(envelope: Pick<Envelope, 'root' | 'step' | 'kind'>): string {
  return `${envelope.root}/${envelope.step}/${envelope.kind}`;
}
