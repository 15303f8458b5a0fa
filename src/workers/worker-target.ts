import { type Client, Connection } from '@temporalio/client';
import { isCloud } from '../client/connection/cloud';
import { type ConnectionFlags, resolveConnection } from '../client/connection/connection';

/**
 * Returns the namespace and the address of a worker's server, and whether it is Temporal Cloud. A `NativeConnection`
 * exposes none of these, so they come from the client or from the connection settings.
 */
export function workerTarget({
  namespace,
  client,
}: {
  readonly namespace?: string;
  readonly client?: Client;
}): {
  readonly namespace: string;
  readonly address: string | undefined;
  readonly cloud: boolean;
} {
  const given = namespace ?? client?.options.namespace;
  let configured: ConnectionFlags = {};
  try {
    configured = resolveConnection();
  } catch (error) {
    // The caller has already connected, so it may not use these settings at all.
    if (given === undefined) process.emitWarning(`The worker uses the namespace "default". ${String(error)}`);
  }
  const address =
    client?.connection instanceof Connection ? client.connection.options.address : configured.address;
  return { namespace: given ?? configured.namespace ?? 'default', address, cloud: isCloud(address ?? '') };
}
