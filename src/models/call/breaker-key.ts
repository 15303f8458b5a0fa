/** Chooses the circuit breaker for a call of an agent with `prepare`. */
import { isKey } from '../../core/naming/key';
import { digest } from '../../util/digest';

export interface BreakerKeys {
  /** The `breaker` that `prepare` has returned. */
  readonly prepared: string | undefined;
  /** The agent's `policy.breaker.key`. It applies to the first model. */
  readonly declared: string | undefined;
}

/** A fallback needs a separate breaker, or it would be refused together with the first model. */
export function chooseBreakerKey(
  { prepared, declared }: BreakerKeys,
  { index, name }: { readonly index: number; readonly name: string },
): string {
  if (index === 0) return prepared ?? declared ?? name;
  if (prepared === undefined) return name;
  const key = `${prepared} ${name}`;
  return isKey(key) ? key : `${digest(prepared, 12)} ${name}`;
}
