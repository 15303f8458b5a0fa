type Container = Record<string, unknown>;

/** A copy whose fields still refer to the originals, and the part of `except` at the same path. */
type Unfinished = readonly [copy: Container, except: unknown];

/**
 * Copies the plain objects and arrays in `value`, at any depth. Use it for a value that both user code and Cadre keep.
 * Instances are not copied, because their state may be private. Neither is a part that `except` has at the same path.
 */
export function copyData<Value>(value: Value, except?: unknown): Value {
  if (!isObject(value)) return value;
  const copies = new Map<object, Container>();
  const unfinished: Unfinished[] = [];
  const beginCopy = (part: object, excepted: unknown): object => {
    if (part === excepted) return part;
    const known = copies.get(part);
    if (known !== undefined) return known;
    const copy = copyOneLevel(part);
    if (copy === undefined) return part;
    copies.set(part, copy);
    unfinished.push([copy, excepted]);
    return copy;
  };
  const result = beginCopy(value, except);
  // A recursion would overflow the stack for a deeply nested value.
  for (let next = unfinished.pop(); next !== undefined; next = unfinished.pop()) {
    const [copy, excepted] = next;
    const keys: Iterable<string | number> = Array.isArray(copy) ? copy.keys() : Object.keys(copy);
    for (const key of keys) {
      const part = copy[key];
      if (isObject(part)) copy[key] = beginCopy(part, isObject(excepted) ? excepted[key] : undefined);
    }
  }
  return result as Value;
}

function isObject(value: unknown): value is Container {
  return typeof value === 'object' && value !== null;
}

/** Returns undefined for an instance. Prototypes are compared by their depth, because each realm has its own. */
function copyOneLevel(value: object): Container | undefined {
  const depth = countPrototypes(value);
  if (Array.isArray(value)) return depth === 2 ? (value.slice() as unknown as Container) : undefined;
  if (depth > 1 || !hasOnlyData(value)) return undefined;
  return depth === 0 ? Object.assign(Object.create(null) as Container, value) : { ...value };
}

function countPrototypes(value: object): number {
  let count = 0;
  for (let above = Reflect.getPrototypeOf(value); above !== null; above = Reflect.getPrototypeOf(above))
    count += 1;
  return count;
}

/** Returns false for an object with a method, a getter or a hidden field. It counts as an instance. */
function hasOnlyData(value: object): boolean {
  return Reflect.ownKeys(value).every((key) => {
    const field = Reflect.getOwnPropertyDescriptor(value, key);
    return field?.enumerable === true && 'value' in field && typeof field.value !== 'function';
  });
}
