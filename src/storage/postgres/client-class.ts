/** Adapts the driver's client to an address. The pool and the listener both connect through it. */
import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import type * as Driver from 'pg';
import { codeOf } from '../../core/errors/error-code';
import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import { warnOnce } from '../../util/warn-of-options';
import type { PostgresAddress } from './address';
import { addAdvice } from './address-advice';
import { LoginGuard } from './login-guard';
import { UNVERIFIED_TLS, isRemoteHost, isTlsRefusal } from './optional-tls';
import type { Tls } from './security';

export type ClientClass = new (config?: Driver.ClientConfig) => Driver.Client;

type Callback = (error: Error | null, client?: Driver.Client) => void;

/** Also emits the warnings of the address. Throws ConfigInvalid if the driver is too old for it. */
export function createClientClass({ Client }: typeof Driver, address: PostgresAddress): ClientClass {
  const { security, connectTimeout, needsPrimary } = address;
  if (security.channelBinding === 'require' && !('enableChannelBinding' in new Client({ ssl: true })))
    throw new CadreError(
      'ConfigInvalid',
      '`channel_binding=require` needs version 8.14 or newer of the package pg: npm install pg@8',
    );
  for (const warning of address.warnings) warnOnce(warning);

  /** True while the server accepts TLS that the address has not asked for. */
  let acceptsTls = false;

  return class Adapted extends Client {
    readonly #config: Driver.ClientConfig;
    /** True if nothing has chosen for or against TLS, and the server is on another host. */
    readonly #prefersTls: boolean;
    /** `connect` reports this error, because the pool does not catch those of a constructor. */
    readonly #fileError: Error | undefined;

    constructor(config: Driver.ClientConfig = {}) {
      const ssl = security.tls && loadTlsOptions(security.tls);
      const own = {
        enableChannelBinding: ssl !== false && security.channelBinding !== 'disable',
        ...omitUndefined({
          ssl: ssl instanceof Error ? true : ssl,
          sslnegotiation: security.negotiation,
          connectionTimeoutMillis: connectTimeout,
        }),
      };
      super({ ...config, ...own });
      this.#config = config;
      this.#fileError = ssl instanceof Error ? ssl : undefined;
      this.#prefersTls = ssl === undefined && !this.ssl && isRemoteHost(this.host);
      // A request to cancel a query uses a client without opening it.
      if (this.#prefersTls && acceptsTls) this.#useTls();
    }

    /** `never` fits both of the driver's overloads. */
    override connect(callback?: unknown): never {
      const opened = this.#open();
      if (callback === undefined) return opened as never;
      const report = callback as Callback;
      opened.then((client) => report(null, client), report);
      return undefined as never;
    }

    #useTls(): void {
      for (const part of [this, this.connection]) Object.assign(part, { ssl: UNVERIFIED_TLS });
    }

    /** The driver cannot continue without TLS after a refusal, so a separate connection tries it. */
    async #tryTls(): Promise<boolean> {
      const trial = new Adapted({ ...this.#config, ssl: UNVERIFIED_TLS });
      try {
        await trial.#open();
      } catch (error) {
        if (isTlsRefusal(error)) return false;
        throw error;
      }
      void trial.end();
      return (acceptsTls = true);
    }

    async #open(): Promise<Driver.Client> {
      if (this.#prefersTls && !this.ssl && (acceptsTls || (await this.#tryTls()))) this.#useTls();
      // The end of a refused connection is another error, which would end the process without a listener.
      this.on('error', () => undefined);
      const guard = new LoginGuard(security, this.connection);
      let isReplica = false;
      this.connection.on('parameterStatus', (status: { parameterName: string; parameterValue: string }) => {
        if (status.parameterName === 'in_hot_standby') isReplica = status.parameterValue === 'on';
      });
      try {
        if (this.#fileError !== undefined) throw this.#fileError;
        await super.connect();
        guard.confirm();
        // A write to a replica has the same code, so that both are retried during a failover.
        if (needsPrimary && isReplica)
          throw Object.assign(new Error('`target_session_attrs` requires the primary, got a replica'), {
            code: '25006',
          });
        return this;
      } catch (error) {
        // The driver leaves the socket of a failed login open.
        this.connection.stream.destroy();
        if (this.#prefersTls && this.ssl && isTlsRefusal(error)) {
          // The server has changed, as in a failover. This code makes the caller connect again.
          acceptsTls = false;
          throw Object.assign(error as Error, { code: 'ECONNRESET' });
        }
        throw addAdvice(error as Error);
      }
    }
  };
}

/** Reads the files for each connection, so that a renewed certificate needs no restart. */
function loadTlsOptions({
  verifies,
  files,
  passphrase,
  minVersion,
  maxVersion,
}: Tls): ConnectionOptions | Error {
  const contents: Partial<Record<string, string>> = {};
  for (const [name, path] of Object.entries(files)) {
    try {
      if (path !== undefined) contents[name] = readFileSync(/* turbopackIgnore: true */ path, 'utf8');
    } catch (error) {
      // Some users put the key itself there.
      const shown = path?.includes('-----') ? '' : ` (${path})`;
      return new Error(`Cannot read the file in \`${name}\`${shown}: ${codeOf(error)}`);
    }
  }
  const { sslrootcert: ca, sslcert: cert, sslkey: key, sslcrl: crl } = contents;
  // Node would trust all public authorities instead, for any host.
  if (verifies === 'authority' && !ca) return new Error('Cannot read the file in `sslrootcert`: it is empty');
  return {
    ...omitUndefined({ ca, cert, key, crl, passphrase, minVersion, maxVersion }),
    ...(verifies === 'nothing' && { rejectUnauthorized: false }),
    ...(verifies === 'authority' && { checkServerIdentity: () => undefined }),
  };
}
