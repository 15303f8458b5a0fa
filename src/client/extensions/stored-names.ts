import type { Client } from '@temporalio/client';
import { opaqueName } from '../../core/naming/opaque-names';
import { keyringOf } from './extend-client';

/** Returns `name` as `client` writes it into ids, and as a client with or without keys writes it otherwise. */
export function storedNames(client: Client, name: string): readonly [own: string, other: string] {
  return keyringOf(client) === undefined ? [name, opaqueName(name)] : [opaqueName(name), name];
}
