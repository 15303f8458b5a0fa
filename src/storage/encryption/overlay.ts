import type { Keyring } from './keyring';

/** A store without its encryption, and the keyring that encrypts it. */
export interface Layers<Store> {
  readonly plain: Store;
  readonly keyring: Keyring | undefined;
}

/** A registered symbol, because a configuration may load another copy of this module. */
const LAYERS = Symbol.for('cadre.encryption.layers');

export function layersOf<Store extends object>(store: Store): Layers<Store> {
  return (store as { [LAYERS]?: Layers<Store> })[LAYERS] ?? { plain: store, keyring: undefined };
}

/**
 * Returns `store` with some methods replaced. It keeps its class and all other members, so callers still see
 * its kind, its location and its optional methods. An overlay replaces an earlier one, unless it has no keyring.
 */
export function overlay<Store extends object>(
  store: Store,
  keyring: Keyring | undefined,
  methodsOf: (layers: Layers<Store>) => object,
): Store {
  if (keyring === undefined && LAYERS in store) return store;
  const { plain } = layersOf(store);
  const layers: Layers<Store> = { plain, keyring };
  const methods = methodsOf(layers);
  const ownerOf = (name: PropertyKey): object => (Object.hasOwn(methods, name) ? methods : plain);
  // The target is not the store itself, because a proxy cannot replace the methods of a frozen object.
  return new Proxy(methods, {
    get: (_, name) => {
      if (name === LAYERS) return layers;
      const owner = ownerOf(name);
      const member: unknown = Reflect.get(owner, name);
      const isMethodOfStore = owner === plain && typeof member === 'function' && name !== 'constructor';
      return isMethodOfStore ? (member.bind(plain) as unknown) : member;
    },
    set: (_, name, value) => Reflect.set(ownerOf(name), name, value),
    has: (_, name) => name === LAYERS || name in ownerOf(name),
    getOwnPropertyDescriptor: (_, name) => {
      const descriptor = Reflect.getOwnPropertyDescriptor(ownerOf(name), name);
      return descriptor && { ...descriptor, configurable: true };
    },
    getPrototypeOf: () => Reflect.getPrototypeOf(plain),
  }) as unknown as Store;
}
