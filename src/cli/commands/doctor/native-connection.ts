import { NativeConnection } from '@temporalio/worker';
import type { ResolvedConnection } from '../../../client/connection/connection';
import { type Finding, ok } from './finding';

/** Connects as a worker does. Workers use the system's certificates, while clients use those of Node.js. */
export async function checkNativeConnection(at: ResolvedConnection): Promise<Finding> {
  const check = 'connection';
  try {
    await (await NativeConnection.connect(at)).close();
    return ok(check, 'workers can connect from this machine');
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    const fix = /cert/i.test(reason)
      ? 'Install the system package `ca-certificates`. For a private CA, set TEMPORAL_TLS_SERVER_CA_CERT_PATH.'
      : 'Check the address, and the TLS and proxy settings.';
    return { check, kind: 'failed', message: `workers cannot connect to ${at.address}: ${reason}`, fix };
  }
}
