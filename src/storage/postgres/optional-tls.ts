/**
 * TLS for an address that does not mention it. As in `psql`, a connection uses it if the server offers it, and verifies
 * nothing. That keeps passwords and data from a listener, but not from an impostor.
 */
import { codeOf } from '../../core/errors/error-code';

export const UNVERIFIED_TLS = { rejectUnauthorized: false } as const;

/** A socket's folder, or a name of the loopback interface. */
const LOCAL = /^(\/.*|(.+\.)?localhost|127(\.\d+){3}|\[?::1\]?)$/i;
/** A server without TLS, a failed handshake, and a rule that admits the user only without TLS or with a certificate. */
const REFUSAL =
  /^(EPROTO|ERR_SSL_|28000)|does not support SSL|error establishing an SSL connection|before secure TLS connection/;

export function isRemoteHost(host: string): boolean {
  return !LOCAL.test(host);
}

/** Returns true if a connection without TLS may work. Unlike `psql`, Cadre never repeats a refused password in the clear. */
export function isTlsRefusal(error: unknown): boolean {
  return error instanceof Error && REFUSAL.test(`${codeOf(error)} ${error.message}`);
}
