import type { EventEmitter } from 'node:events';
import type { Login, Security } from './security';

/** The server's requests for a password, by the driver's event. */
const REQUESTS = new Map<unknown, Login>([
  ['authenticationCleartextPassword', 'password'],
  ['authenticationMD5Password', 'md5'],
  ['authenticationSASL', 'scram-sha-256'],
]);

/**
 * Enforces `channel_binding=require` and `require_auth` on one connection. The driver answers any request for a
 * password, so the guard sees the server's messages first, and withholds a request that the address forbids.
 */
export class LoginGuard {
  private login: Login = 'none';
  private hasServerProof = false;
  private hasFailed = false;

  constructor(
    private readonly security: Security,
    connection: EventEmitter,
  ) {
    const emit = connection.emit.bind(connection);
    connection.emit = (event: string | symbol, ...values: unknown[]): boolean => {
      if (event === 'error') this.hasFailed = true;
      if (!String(event).startsWith('authentication')) return emit(event, ...values);
      // One packet can hold further requests after a refused one.
      if (this.hasFailed) return false;
      const refusal = this.inspect(event, values[0] as { mechanisms?: string[] });
      return refusal === undefined ? emit(event, ...values) : connection.emit('error', refusal);
    };
  }

  /** Throws if the server has accepted the connection without a login that the address allows. */
  confirm(): void {
    // The driver checks the proof, and fails if it is wrong. It does not notice a missing one.
    const login = this.login === 'scram-sha-256' && !this.hasServerProof ? 'none' : this.login;
    const refusal = this.check(login, this.hasServerProof);
    if (refusal !== undefined) throw refusal;
  }

  private inspect(event: string | symbol, { mechanisms }: { mechanisms?: string[] }): Error | undefined {
    if (event === 'authenticationSASLFinal') this.hasServerProof = true;
    const login = REQUESTS.get(event);
    if (login === undefined) return undefined;
    this.login = login;
    this.hasServerProof = false;
    return this.check(login, mechanisms?.includes('SCRAM-SHA-256-PLUS') === true);
  }

  private check(login: Login, bindsChannel: boolean): Error | undefined {
    const { channelBinding, logins } = this.security;
    if (channelBinding === 'require' && !bindsChannel)
      return new Error(`Expected a login with channel binding, got the method "${login}" without it`);
    if (!logins.includes(login))
      return new Error(`Expected a login that \`require_auth\` allows, got the method "${login}"`);
    return undefined;
  }
}
