/**
 * Returns `store` with some members replaced. It keeps its class and all other members, so callers still see its kind,
 * its location and its optional methods.
 */
export function withMethods<Store extends object>(store: Store, methods: object): Store {
  const ownerOf = (name: PropertyKey): object => (Object.hasOwn(methods, name) ? methods : store);
  // The target is not the store itself, because a proxy cannot replace the methods of a frozen object.
  return new Proxy(methods, {
    get: (_, name) => {
      const owner = ownerOf(name);
      const member: unknown = Reflect.get(owner, name);
      const isMethodOfStore = owner === store && typeof member === 'function' && name !== 'constructor';
      return isMethodOfStore ? (member.bind(store) as unknown) : member;
    },
    set: (_, name, value) => Reflect.set(ownerOf(name), name, value),
    has: (_, name) => name in ownerOf(name),
    getOwnPropertyDescriptor: (_, name) => {
      const descriptor = Reflect.getOwnPropertyDescriptor(ownerOf(name), name);
      return descriptor && { ...descriptor, configurable: true };
    },
    getPrototypeOf: () => Reflect.getPrototypeOf(store),
  }) as unknown as Store;
}
