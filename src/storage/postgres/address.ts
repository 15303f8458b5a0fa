/** Parses the address of a PostgreSQL database. No message contains it, because it has a password. */
import { CadreError } from '../../core/errors/failures';
import { AddressParameters } from './address-parameters';
import { type Security, readSecurity } from './security';

export interface PostgresAddress {
  /** The address for the driver, with the password, but without the parameters that Cadre applies itself. */
  readonly url: string;
  /** The address for messages, without user, password and parameters. */
  readonly location: string;
  /** A name that needs no escaping in SQL. */
  readonly schema: string;
  /** Maximum number of pooled connections per process. */
  readonly connections: number;
  /** Time limit for opening a connection, in ms. */
  readonly connectTimeout: number | undefined;
  /** True if a connection to a replica must fail. */
  readonly needsPrimary: boolean;
  readonly security: Security;
  /** One message per parameter that has no effect. */
  readonly warnings: readonly string[];
}

const CONNECTIONS = 5;
/** Not `cadre`, a likely name of the role. A role's own schema hides the app's tables in `public`, and gets its new ones. */
const SCHEMA = 'cadre_store';
const ONE_HOST = 'to have one `host`, got a list. Use the name that always leads to the primary';

/** Parameters that the driver applies. */
const FOR_DRIVER =
  /^(host|port|user|password|options|client_encoding|(fallback_)?application_name|(statement|lock|query|idle_in_transaction_session)_timeout)$/;
/** Providers' labels, and settings for the pools and sockets of other clients. They affect neither data nor security. */
const HARMLESS =
  /^(pgbouncer|pool_mode|supa|workaround|statement_cache_size|(pool|socket|tcp_user)_timeout|keepalives(_idle|_interval|_count)?|max_(idle_)?connection_lifetime|load_balance_hosts|sslcompression|sslsni)$/;
/** Remedies for parameters of other clients. */
const INSTEAD = new Map([
  ['dbname', 'Name the database in the path'],
  ['database', 'Name the database in the path'],
  ['hostaddr', 'Use `host` instead'],
  ['passfile', 'Set PGPASSFILE instead'],
  ['sslidentity', 'Use `sslcert` and `sslkey` instead'],
]);

export function isPostgresAddress(address: string | undefined): address is `postgres${string}` {
  return /^postgres(ql)?:/i.test(address ?? '');
}

/** `variable` names the source of the address. Throws InputInvalid. */
export function parsePostgresAddress(variable: string, address: string): PostgresAddress {
  // A socket's address has a user but no host, which a URL cannot have. The parameter `host` replaces this one.
  const text = /[?&]host=[^&]/.test(address)
    ? address.replace(/^([^/]*\/\/[^/?#]*@)(?=(:\d+)?[/?])/, '$1localhost')
    : address;
  const url = parseUrl(variable, text);
  const parameters = new AddressParameters(variable, url.searchParams);
  if (`${url.host}${url.searchParams.get('host')}`.includes(',')) throw parameters.invalid(ONE_HOST);
  const schema = readSchema(parameters);
  const connections = Number(parameters.readFirst('connection_limit') ?? CONNECTIONS);
  if (!Number.isInteger(connections) || connections < 1)
    throw parameters.invalid('to have a whole number from 1 as `connection_limit`');
  const connectTimeout = readConnectTimeout(parameters);
  const needsPrimary = readNeedsPrimary(parameters);
  const security = readSecurity(parameters);
  for (const name of parameters.listUnread())
    if (!FOR_DRIVER.test(name) && !HARMLESS.test(name)) reportUnknown(name, parameters, security);
  return {
    url: omitParameters(text, (name) => parameters.wasRead(name)),
    location: `postgres://${url.host}${url.pathname} (schema ${schema})`,
    schema,
    connections,
    connectTimeout,
    needsPrimary,
    security,
    warnings: parameters.warnings,
  };
}

function parseUrl(variable: string, text: string): URL {
  const url = URL.canParse(text) && text.includes('://') ? new URL(text) : undefined;
  // An unescaped `/`, `?` or `#` moves the rest of a password out of its place.
  const isValid =
    url !== undefined &&
    url.hash === '' &&
    !url.pathname.includes('@') &&
    !(url.pathname === '' && url.search.includes('@')) &&
    isDecodable(url.password, text);
  if (isValid) return url;
  const hosts = /^[^/]*\/\/[^/?#]*@([^/?#@]*)[^#@]*$/.exec(text)?.[1];
  const expected = hosts?.includes(',')
    ? ONE_HOST
    : hosts === ''
      ? 'to have a host after the `@`, or the folder of a socket in the parameter `host`'
      : 'to be postgres://USER:PASSWORD@HOST:PORT/DATABASE. Percent-encode special characters in the password';
  throw new CadreError('InputInvalid', `Expected ${variable} ${expected}`);
}

function isDecodable(password: string, address: string): boolean {
  // The driver encodes an address with a space or a stray `%` itself.
  if (/ |%(?![\da-f]{2})/i.test(address)) return true;
  try {
    decodeURIComponent(password);
    return true;
  } catch {
    return false;
  }
}

function readSchema(parameters: AddressParameters): string {
  const schema = parameters.readFirst('cadre_schema');
  if (schema !== undefined && !/^(?!pg_|public$)[a-z_][a-z0-9_]{0,39}$/.test(schema))
    throw parameters.invalid(
      'to have a `cadre_schema` of up to 40 characters of a-z, 0-9 and _, other than `public`',
    );
  const [appSchema] = ['schema', 'currentSchema', 'search_path'].filter(
    (name) => (parameters.read(name) ?? 'public') !== 'public',
  );
  if (schema !== undefined) return schema;
  if (appSchema !== undefined)
    throw parameters.invalid(
      `to have \`cadre_schema\`, because \`${appSchema}\` does not separate Cadre's tables. Add \`cadre_schema=${SCHEMA}\` to keep the existing ones, and give other environments another \`cadre_schema\``,
    );
  return SCHEMA;
}

function readConnectTimeout(parameters: AddressParameters): number | undefined {
  const seconds = parameters.read('connect_timeout');
  if (seconds === undefined) return undefined;
  if (/^[1-9]\d{0,4}$/.test(seconds)) return 1000 * Number(seconds);
  parameters.warn('connect_timeout', 'Use a whole number of seconds from 1');
  return undefined;
}

function readNeedsPrimary(parameters: AddressParameters): boolean {
  const target = parameters.read('target_session_attrs') ?? 'any';
  if (target === 'read-write' || target === 'primary') return true;
  if (target !== 'any') parameters.warn('target_session_attrs', 'Cadre needs the primary. Use `read-write`');
  return false;
}

/** Refuses a parameter that seems to ask for protection that the connection lacks, and warns of the others. */
function reportUnknown(name: string, parameters: AddressParameters, { tls }: Security): void {
  if (/^cadre/i.test(name))
    throw parameters.invalid(`not to have ${parameters.quote(name)}. Write \`cadre_schema\`, or remove it`);
  const isOptional = /^(0|false|off|no|none|disabled?|allow|prefer(red)?|)$/i.test(
    parameters.peek(name) ?? '',
  );
  const isMet = tls && (tls.verifies === 'host' || !/root|ca|verif|mode/i.test(name));
  const asksForTls = /ssl|tls/i.test(name) && !isMet;
  if (!isOptional && (asksForTls || /channel|crl|^require_?(auth|peer)$/i.test(name)))
    throw parameters.invalid(
      `not to have ${parameters.quote(name)}, which Cadre cannot enforce. Replace it with \`sslmode\`, \`sslrootcert\`, \`sslcrl\`, \`channel_binding\` or \`require_auth\``,
    );
  parameters.warn(name, INSTEAD.get(name) ?? 'Correct its name, or remove it');
}

/** Leaves the other parameters as they are, because the driver decodes them differently than `URL` does. */
function omitParameters(address: string, isOmitted: (name: string) => boolean): string {
  const start = address.indexOf('?');
  if (start < 0) return address;
  const kept = address
    .slice(start + 1)
    .split('&')
    .filter((pair) => ![...new URL(`a:?${pair}`).searchParams.keys()].some(isOmitted));
  return `${address.slice(0, start)}?${kept.join('&')}`;
}
