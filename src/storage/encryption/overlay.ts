import type { Keyring } from './keyring';
import { withMethods } from '../with-methods';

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

/** Returns `store` with its encrypting methods. An overlay replaces an earlier one, unless it has no keyring. */
export function overlay<Store extends object>(
  store: Store,
  keyring: Keyring | undefined,
  methodsOf: (layers: Layers<Store>) => object,
): Store {
  if (keyring === undefined && LAYERS in store) return store;
  const { plain } = layersOf(store);
  const layers: Layers<Store> = { plain, keyring };
  return withMethods(plain, { ...methodsOf(layers), [LAYERS]: layers });
}
