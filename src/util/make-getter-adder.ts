type GetterAdder<Name extends string> = <Target extends object, Value>(
  target: Target,
  read: () => Value,
) => Target & Readonly<Record<Name, Value>>;

/**
 * Returns a function that adds an enumerable getter `name` to an object. All these objects share one getter. V8 puts a
 * getter of an object literal in the old generation, so everything that it uses would survive until a full collection.
 */
export function makeGetterAdder<Name extends string>(name: Name): GetterAdder<Name> {
  const key = Symbol(name);
  function get(this: Record<symbol, (() => unknown) | undefined>): unknown {
    return this[key]?.();
  }
  return <Target extends object, Value>(target: Target, read: () => Value) => {
    Object.defineProperty(target, key, { value: read });
    Object.defineProperty(target, name, { get, enumerable: true, configurable: true });
    return target as Target & Readonly<Record<Name, Value>>;
  };
}
