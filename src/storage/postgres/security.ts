/**
 * Reads the parameters of an address that protect its connections. The driver ignores some of them, and its meaning
 * of `sslmode` depends on its version, so it gets none of them.
 *
 * `allow`, `prefer`, `require` and `verify-ca` act as `verify-full`. With `uselibpqcompat=true`, the last three verify only
 * as much as `psql` does. `channel_binding=require` needs `pg` 8.14, and `sslnegotiation=direct` needs PostgreSQL 17.
 */
import type { AddressParameters } from './address-parameters';

export interface Tls {
  /** `authority` checks who signed the server's certificate, and `host` also checks its name. */
  readonly verifies: 'nothing' | 'authority' | 'host';
  /** Paths, by parameter. */
  readonly files: Readonly<Record<'sslrootcert' | 'sslcert' | 'sslkey' | 'sslcrl', string | undefined>>;
  readonly passphrase: string | undefined;
  readonly minVersion: 'TLSv1.3' | undefined;
  readonly maxVersion: TlsVersion | undefined;
}

export interface Security {
  /** False turns TLS off. Undefined leaves the choice to `pg.defaults`, and then to a remote server. */
  readonly tls: Tls | false | undefined;
  /** If the driver found `direct` in the address, it would replace all TLS options with its defaults. */
  readonly negotiation: 'postgres' | 'direct' | undefined;
  readonly channelBinding: 'disable' | 'prefer' | 'require';
  /** The methods that `require_auth` allows. */
  readonly logins: readonly Login[];
}

export type Login = (typeof LOGINS)[number];
type TlsVersion = (typeof TLS_VERSIONS)[number];

const LOGINS = ['password', 'md5', 'scram-sha-256', 'none', 'gss', 'sspi', 'oauth'] as const;
const TLS_VERSIONS = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'] as const;
const BINDINGS = ['disable', 'prefer', 'require'] as const;
const MODES = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full', 'no-verify'];

/** Throws InputInvalid. */
export function readSecurity(parameters: AddressParameters): Security {
  const channelBinding =
    parameters.readChoice(
      'channel_binding',
      BINDINGS,
      // JDBC's name.
      parameters.readChoice('channelBinding', BINDINGS) ?? process.env['PGCHANNELBINDING'],
    ) ?? 'disable';
  parameters.readChoice('gssencmode', ['disable', 'prefer']);
  const tls = readTls(parameters, channelBinding === 'require');
  if (channelBinding === 'require' && !tls)
    throw parameters.invalid('to have TLS for `channel_binding=require`. Set `sslmode=verify-full`');
  const negotiation = parameters.readChoice('sslnegotiation', ['postgres', 'direct']);
  if (negotiation === 'direct' && !tls)
    throw parameters.invalid('to have TLS for `sslnegotiation=direct`. Set `sslmode=verify-full`');
  return { tls, negotiation, channelBinding, logins: readLogins(parameters) };
}

function readTls(parameters: AddressParameters, mustBind: boolean): Security['tls'] {
  const root = parameters.read('sslrootcert');
  const files = {
    sslrootcert: root === 'system' ? undefined : root,
    sslcert: parameters.read('sslcert'),
    sslkey: parameters.read('sslkey'),
    sslcrl: parameters.read('sslcrl'),
  };
  const passphrase = parameters.read('sslpassword');
  const minVersion = parameters.readChoice('ssl_min_protocol_version', TLS_VERSIONS);
  const maxVersion = parameters.readChoice('ssl_max_protocol_version', TLS_VERSIONS);
  const isLikeLibpq = parameters.read('uselibpqcompat') === 'true';
  // Prisma's parameter. Its other value turns verification off, which only `sslmode` may do here.
  const accept = parameters.read('sslaccept');
  if (accept !== undefined && accept !== 'strict') parameters.warn('sslaccept', 'Use `sslmode` instead');

  const hasFiles = Boolean(root ?? files.sslcert ?? files.sslkey);
  const needsTls = mustBind || accept === 'strict' || Boolean(files.sslcrl ?? minVersion);
  const mode = readMode(parameters, hasFiles) ?? (needsTls ? 'verify-full' : undefined);
  if (mode === undefined) return undefined;
  if (mode === 'disable') return false;
  const isStrict = accept === 'strict' || root === 'system';
  const verifies = isLikeLibpq && !isStrict ? chooseLikeLibpq(mode, parameters, root) : choose(mode);
  if (verifies === 'nothing')
    for (const name of ['sslrootcert', 'sslcrl', 'sslaccept'])
      if (parameters.peek(name)) parameters.warn(name, 'Set `sslmode=verify-full` to verify the server');
  // Node's default minimum is TLS 1.2, and an address does not lower it.
  return {
    verifies,
    files,
    passphrase,
    minVersion: minVersion === 'TLSv1.3' ? minVersion : undefined,
    maxVersion,
  };
}

/** Follows the driver's order: `sslmode`, certificate files, `ssl`, direct negotiation, and PGSSLMODE. */
function readMode(parameters: AddressParameters, hasFiles: boolean): string | undefined {
  const mode = parameters.read('sslmode');
  const ssl = parameters.read('ssl');
  if (mode !== undefined && !MODES.includes(mode))
    parameters.warn(
      'sslmode',
      `Its value is unknown, so \`verify-full\` applies. Use one of ${MODES.join(', ')}`,
    );
  if (mode === 'disable' && ssl !== undefined && !/^(0|false|disable)$/.test(ssl))
    parameters.warn('ssl', 'Remove it, or set `sslmode=verify-full`');
  if (mode !== undefined) return mode;
  if (hasFiles) return 'verify-full';
  if (ssl === 'no-verify') return ssl;
  if (ssl !== undefined) return /^(0|false|disable)$/.test(ssl) ? 'disable' : 'verify-full';
  if (parameters.peek('sslnegotiation') === 'direct') return 'verify-full';
  const inherited = process.env['PGSSLMODE'] ?? '';
  if (inherited === 'disable' || inherited === 'no-verify') return inherited;
  return /^(prefer|require|verify-ca|verify-full)$/.test(inherited) ? 'verify-full' : undefined;
}

/** Unlike in libpq, every mode with TLS verifies the server, except the one that says otherwise. */
function choose(mode: string): Tls['verifies'] {
  return mode === 'no-verify' ? 'nothing' : 'host';
}

function chooseLikeLibpq(
  mode: string,
  parameters: AddressParameters,
  root: string | undefined,
): Tls['verifies'] {
  if (mode === 'prefer') return 'nothing';
  if (mode === 'require') return root === undefined ? 'nothing' : 'authority';
  if (mode === 'verify-ca' && root === undefined)
    throw parameters.invalid(
      'to have `sslrootcert` with `sslmode=verify-ca`. Add it, or set `sslmode=verify-full`',
    );
  if (mode === 'no-verify')
    parameters.warn('sslmode', 'With `uselibpqcompat`, only `require` skips verification');
  return mode === 'verify-ca' ? 'authority' : 'host';
}

/** `require_auth` lists either the allowed methods or, each with `!`, the refused ones. */
function readLogins(parameters: AddressParameters): readonly Login[] {
  const entries = parameters.read('require_auth')?.split(',');
  if (entries === undefined) return LOGINS;
  const prefix = entries[0]?.startsWith('!') ? '!' : '';
  if (!entries.every((entry) => LOGINS.some((login) => `${prefix}${login}` === entry)))
    throw parameters.invalid(
      `to have a list of ${LOGINS.join(', ')} as \`require_auth\`, with \`!\` before all or none`,
    );
  return LOGINS.filter((login) => entries.includes(`${prefix}${login}`) === (prefix === ''));
}
