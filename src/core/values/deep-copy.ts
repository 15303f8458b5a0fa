/**
 * Copies lists, objects and dates, so that later changes of `value` do not change the copy's JSON. The
 * workflow sandbox has no `structuredClone`. Instances with `toJSON`, such as a URL, are not copied, because
 * their state may be private.
 */
export function deepCopy<Value>(value: Value, copies = new Map<unknown, unknown>()): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value) as Value;
  const tag = Object.prototype.toString.call(value);
  if (tag === '[object Date]') return new Date(Number(value)) as Value;
  const hasToJson = typeof (value as { toJSON?: unknown }).toJSON === 'function';
  if (hasToJson || (tag !== '[object Object]' && tag !== '[object Array]')) return value;
  const copy = (
    Array.isArray(value)
      ? [...value]
      : Object.setPrototypeOf({ ...value }, Object.getPrototypeOf(value) as object | null)
  ) as Record<string, unknown>;
  copies.set(value, copy);
  for (const key of Object.keys(copy)) copy[key] = deepCopy(copy[key], copies);
  return copy as Value;
}
