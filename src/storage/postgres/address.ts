/** Parses the address of a PostgreSQL database. No message contains it, because it has a password. */
import { CadreError } from '../../core/failures';

export interface PostgresAddress {
  /** The address for the driver, with the password. */
  readonly url: string;
  /** The address for messages, without user, password and parameters. */
  readonly location: string;
  /** A name that needs no escaping in SQL. */
  readonly schema: string;
  /** Maximum number of pooled connections per process. */
  readonly connections: number;
}

const CONNECTIONS = 5;
/** Not `cadre`, a likely name of the role. A role's own schema hides the app's tables in `public`, and gets its new ones. */
const SCHEMA = 'cadre_store';

export function isPostgresAddress(address: string | undefined): address is `postgres${string}` {
  return /^postgres(ql)?:/i.test(address ?? '');
}

/** `variable` names the source of the address. Throws InputInvalid. */
export function parsePostgresAddress(variable: string, address: string): PostgresAddress {
  const invalid = (expected: string): CadreError =>
    new CadreError('InputInvalid', `Expected ${variable} ${expected}`);
  const url = URL.canParse(address) && address.includes('://') ? new URL(address) : undefined;
  // An unescaped `/`, `?` or `#` moves the rest of a password out of its place.
  if (
    url === undefined ||
    url.hash !== '' ||
    url.pathname.includes('@') ||
    (url.pathname === '' && url.search.includes('@'))
  )
    throw invalid(
      'to be postgres://USER:PASSWORD@HOST:PORT/DATABASE. Percent-encode special characters in the password',
    );
  const schema = url.searchParams.get('cadre_schema') ?? SCHEMA;
  if (!/^(?!pg_|public$)[a-z_][a-z0-9_]{0,39}$/.test(schema))
    throw invalid('to have a `cadre_schema` of up to 40 characters of a-z, 0-9 and _, other than `public`');
  const connections = Number(url.searchParams.get('connection_limit') ?? CONNECTIONS);
  if (!Number.isInteger(connections) || connections < 1)
    throw invalid('to have a whole number from 1 as `connection_limit`');
  return {
    url: address,
    location: `postgres://${url.host}${url.pathname} (schema ${schema})`,
    schema,
    connections,
  };
}
