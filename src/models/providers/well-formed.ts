import { isRecord } from '../../core/values/json';

/** With the flag `u`, this matches only a surrogate that has lost its partner. */
const LONE_SURROGATE = /\p{Surrogate}/gu;

/**
 * Replaces lone surrogates in all texts of `value` with U+FFFD. Text that was cut inside an emoji has one, and
 * providers refuse such a request. Bytes, URLs and other instances of classes stay unchanged.
 */
export function wellFormed<Value>(value: Value): Value {
  if (!hasLoneSurrogate(value)) return value;
  if (typeof value === 'string') return value.replace(LONE_SURROGATE, '\uFFFD') as Value;
  if (Array.isArray(value)) return value.map(wellFormed) as Value;
  if (!isRecord(value) || Object.prototype.toString.call(value) !== '[object Object]') return value;
  if ('toJSON' in value) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, one]) => [wellFormed(key), wellFormed(one)]),
  ) as Value;
}

/** Nearly every prompt has none, and need not be copied. */
function hasLoneSurrogate(value: unknown): boolean {
  if (typeof value === 'string') return !value.isWellFormed();
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return false;
  if (Array.isArray(value)) return value.some(hasLoneSurrogate);
  return Object.entries(value).some(([key, one]) => hasLoneSurrogate(key) || hasLoneSurrogate(one));
}
