import type { ResolvedConnection } from '../client/connection/connection';

/**
 * Returns the configured port of the server if it is on this machine. Returns undefined for another machine,
 * or if no server is configured.
 */
export function localPort({ address, configured, tls }: ResolvedConnection): number | undefined {
  const local = /^(?:127\.0\.0\.1|localhost):\d+$/.test(address) && tls === undefined;
  return configured && local ? portIn(address) : undefined;
}

export function portIn(address: string): number {
  return Number(address.split(':').at(-1));
}
