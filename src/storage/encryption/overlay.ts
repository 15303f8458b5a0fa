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
  const layers: Layers<Store> = { plain: layersOf(store).plain, keyring };
  const own = { ...methodsOf(layers), [LAYERS]: layers };
  // The target is not the store itself, because a proxy cannot replace the methods of a frozen object.
  return new Proxy(own, {
    get: (_, name) => {
      if (Object.hasOwn(own, name)) return Reflect.get(own, name) as unknown;
      const member: unknown = Reflect.get(layers.plain, name);
      return typeof member === 'function' && name !== 'constructor'
        ? (member.bind(layers.plain) as unknown)
        : member;
    },
    has: (_, name) => name in own || name in layers.plain,
    getPrototypeOf: () => Reflect.getPrototypeOf(layers.plain),
  }) as unknown as Store;
}
