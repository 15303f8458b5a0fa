/** Classifies the errors of the driver, of PostgreSQL and of the poolers in front of it. */
import { codeOf } from '../../core/errors/error-code';

/**
 * - `passing`: the same request may work in a moment.
 * - `login`: this process has wrong credentials. Another one may have the right ones.
 * - `noDatabase`, `noTables`: they are missing, for example during a restore.
 * - `denied`: a missing privilege or a wrong schema, which only a person can fix.
 */
export type ErrorKind = 'passing' | 'login' | 'noDatabase' | 'noTables' | 'denied' | 'other';

const NETWORK =
  /^E(CONN(REFUSED|RESET|ABORTED)|PIPE|TIMEDOUT|NOTFOUND|AI_AGAIN|AI_FAIL|(HOST|NET)(UNREACH|DOWN)|ADDRNOTAVAIL)$/;
/** A server that stops, starts or has no connection left, a conflict of transactions, and a primary that has become a replica. */
const SERVER = /^(57P0[1235]|53300|40001|40P01|25006|25P03)$/;
/** PgBouncer gives all its errors the code 08P01. Supavisor and Neon's proxy use XX000. */
const POOLER = /^(08...|XX000)$/;
/** Errors of a pooler that are caused by the address. */
const MISCONFIGURED = /unsupported startup parameter|\b(SSL|TLS)\b.*required|connection is insecure/i;
const LOGIN = /authentication failed|password must be|wrong password|no such user|user\b.* not found/i;
/** The driver's own errors have no code. */
const BROKEN = /terminated unexpectedly|not queryable|server conn crashed/;
const CONNECT_TIMEOUT = /timeout exceeded when trying to connect|due to connection timeout|^timeout expired/;

export function classifyError(error: unknown): ErrorKind {
  const code = codeOf(error);
  const { message = '', syscall } = (error ?? {}) as Partial<NodeJS.ErrnoException>;
  if (code === '42501' || code === 'SETUP') return 'denied';
  if (code === '42P01' || code === '3F000') return 'noTables';
  if (code === '3D000' || /no such database/.test(message)) return 'noDatabase';
  if (/^28...$/.test(code) || LOGIN.test(message)) return 'login';
  const passes =
    NETWORK.test(code) ||
    SERVER.test(code) ||
    (POOLER.test(code) && !MISCONFIGURED.test(message)) ||
    // A server removes its Unix socket while it restarts.
    (code === 'ENOENT' && syscall === 'connect') ||
    BROKEN.test(message) ||
    isConnectTimeout(error);
  return passes ? 'passing' : 'other';
}

/** Returns true if the driver has stopped waiting for a query. The server still runs it. */
export function isQueryTimeout(error: unknown): boolean {
  return (error as Partial<Error> | undefined)?.message === 'Query read timeout';
}

export function isConnectTimeout(error: unknown): boolean {
  return CONNECT_TIMEOUT.test((error as Partial<Error> | undefined)?.message ?? '');
}
