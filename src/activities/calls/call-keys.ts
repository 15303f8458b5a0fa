import { omitUndefined } from '../../core/values/omit-undefined';
import { callIndex, callKey } from '../../storage/calls/call-journal';
import type { Call } from './call';

/** Fields that identify a call, together with its number. */
type Identity = Pick<Call<unknown>, 'kind' | 'name' | 'request' | 'unordered'>;

/**
 * Keys of the calls in one attempt. Calls of models are numbered in their order. Calls of tools and unordered
 * calls are numbered only among identical calls.
 */
export class CallKeys {
  private models = 0;
  /** Number of identical calls so far, by the key of the first one. */
  private readonly alike = new Map<string, number>();
  private readonly given = new Set<string>();

  next(call: Identity): string {
    const isOrdered = call.kind === 'model' && call.unordered !== true;
    const key = isOrdered ? keyOf(this.models++, call) : this.unorderedKey(call);
    this.given.add(key);
    return key;
  }

  /** Returns the key of a model's call that its place identifies. */
  nextAt(place: string): string {
    return this.take(callKey(this.models, place), 'model');
  }

  /** Notes that this attempt has made the call, or continues after it. No later call gets its key. */
  take(key: string, kind: Identity['kind']): string {
    this.given.add(key);
    if (kind === 'model') this.models = Math.max(this.models, callIndex(key) + 1);
    return key;
  }

  /** Takes the first free key that `hasBegun` accepts among the other forms of the call with `key`. */
  takeOther(key: string, forms: readonly Identity[], hasBegun: (key: string) => boolean): string | undefined {
    const other = forms
      .map((form) => keyOf(callIndex(key), form))
      .find((one) => hasBegun(one) && !this.has(one));
    if (other !== undefined) this.given.add(other);
    return other;
  }

  has(key: string): boolean {
    return this.given.has(key);
  }

  /** Number of ordered calls of models in this attempt so far. */
  get modelCalls(): number {
    return this.models;
  }

  private unorderedKey(call: Identity): string {
    const first = keyOf(0, call);
    for (let before = this.alike.get(first) ?? 0; ; before += 1) {
      const key = before === 0 ? first : keyOf(before, call);
      if (this.given.has(key)) continue;
      this.alike.set(first, before + 1);
      return key;
    }
  }
}

function keyOf(number: number, { kind, name, request, unordered }: Identity): string {
  return callKey(number, { kind, name, request, ...omitUndefined({ unordered }) });
}
