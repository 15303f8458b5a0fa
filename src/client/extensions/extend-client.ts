/** Applies extensions to a Temporal client. */
import type {
  Client,
  ClientInterceptors,
  ClientOptions,
  WorkflowClientInterceptor,
} from '@temporalio/client';
import type { LoadedDataConverter } from '@temporalio/common';
import { inputInvalid } from '../../core/errors/failures';
import { ELECTION_WORKFLOW, electionId } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { opaquePriority } from '../../core/naming/opaque-names';
import { type EncryptionKeys, type Keyring, openKeyring } from '../../storage/encryption/keyring';
import {
  type TemporalExtensions,
  type TemporalPlugin,
  extensionsIn,
} from '../../storage/temporal-extensions';
import { loadConverter } from './load-converter';

interface Extended {
  readonly original: Client;
  readonly extensions: TemporalExtensions;
  readonly keyring: Keyring | undefined;
}

const extendedClients = new WeakMap<Client, Extended>();
/** Keyrings by their function, so that the worker and the clients of a process ask a key service once. */
const keyrings = new WeakMap<object, Keyring | undefined>();

/**
 * Returns a client on the connection of `client` that has the extensions in `options`. They replace those of an
 * earlier call. Returns `client` itself if there are no extensions and no keys. Throws ConfigInvalid.
 */
export function extendClient(client: Client, options: TemporalExtensions, cadre: string): Client {
  const original = extendedClients.get(client)?.original ?? client;
  const extensions = { ...extensionsOf(client), ...extensionsIn(options) };
  const keyring = keyringFor(extensions.encryptionKeys);
  if (keyring === undefined && Object.keys(extensions).length === 0) return client;
  const { loadedDataConverter, plugins: applied, interceptors, ...inherited } = original.options;
  const { dataConverter: given, plugins = [] } = extensions;
  // The plugins of the original client may have added codecs to the converter that is now replaced.
  const dataConverter = given
    ? configure({ dataConverter: given }, applied).dataConverter
    : loadedDataConverter;
  const configured = configure(
    {
      ...omitUndefined(inherited),
      connection: original.connection,
      dataConverter,
      interceptors: extensions.interceptors?.client ?? interceptors,
    } as ClientOptions,
    plugins.filter((plugin) => !applied.includes(plugin)),
  );
  // The test environment uses a subclass that skips time.
  const extended = new (original.constructor as typeof Client)({
    ...configured,
    connection: withPlugins(original.connection, []),
    // The election has no user data. If a worker with a wrong key encrypted it, no worker could lead again.
    dataConverter: loadConverter(configured.dataConverter, keyring, electionId(cadre)),
    ...(keyring === undefined
      ? {}
      : { interceptors: addInterceptor(startGuard(cadre), configured.interceptors) }),
  });
  extendedClients.set(extended, { original, extensions, keyring });
  return extended;
}

/** Makes `view` count as extended like `client`, and returns it. */
export function inheritExtensions(client: Client, view: Client): Client {
  const plain: Extended = { original: client, extensions: {}, keyring: undefined };
  extendedClients.set(view, extendedClients.get(client) ?? plain);
  return view;
}

/** Returns the extensions that {@link extendClient} applied to `client`. */
export function extensionsOf(client: Client): TemporalExtensions {
  return extendedClients.get(client)?.extensions ?? {};
}

/** Returns the keyring with which `client` encrypts, if any. */
export function keyringOf(client: Client): Keyring | undefined {
  return extendedClients.get(client)?.keyring;
}

/** Returns the keyring for `keys` or `CADRE_ENCRYPTION_KEYS`, if any. Throws ConfigInvalid. */
export function keyringFor(keys: EncryptionKeys | undefined): Keyring | undefined {
  if (typeof keys !== 'function') return openKeyring(keys);
  if (!keyrings.has(keys)) keyrings.set(keys, openKeyring(keys));
  return keyrings.get(keys);
}

/** Returns the converter that a client with `extensions` has. Needs no connection. */
export function converterFor(extensions: TemporalExtensions): LoadedDataConverter {
  const { dataConverter, plugins = [], encryptionKeys } = extensions;
  const configured = configure(omitUndefined({ dataConverter }), plugins);
  const keyring = keyringFor(encryptionKeys);
  const converter = loadConverter(configured.dataConverter, keyring);
  // Readers of histories are faster without a codec.
  return keyring || configured.dataConverter?.payloadCodecs?.length
    ? converter
    : { ...converter, payloadCodecs: [] };
}

/** Returns a view of `connection` with other plugins. The SDK applies them to its workers and clients. */
export function withPlugins<Connection extends object>(
  connection: Connection,
  plugins: readonly TemporalPlugin[],
): Connection {
  return Object.create(connection, { plugins: { value: plugins } }) as Connection;
}

function configure(options: ClientOptions, plugins: readonly TemporalPlugin[]): ClientOptions {
  return plugins.reduce((before, plugin) => plugin.configureClient?.(before) ?? before, options);
}

/** Hides the tenant of a new workflow, and keeps other workflows from using the id that is not encrypted. */
function startGuard(cadre: string): WorkflowClientInterceptor {
  return {
    startWithDetails(input, next) {
      const { priority, workflowId } = input.options;
      if (workflowId === electionId(cadre) && input.workflowType !== ELECTION_WORKFLOW)
        return Promise.reject(
          inputInvalid('`id`', 'different from the id of the leader election', workflowId),
        );
      return next(
        priority ? { ...input, options: { ...input.options, priority: opaquePriority(priority) } } : input,
      );
    },
  };
}

/** Adds a workflow interceptor after the others, in either of the SDK's two formats. */
export function addInterceptor(
  added: WorkflowClientInterceptor,
  { workflow = [], ...others }: ClientInterceptors = {},
): ClientInterceptors {
  return {
    ...others,
    workflow: Array.isArray(workflow)
      ? [...workflow, added]
      : { calls: [...(workflow.calls ?? []), () => added] },
  };
}
