/**
 * Cancels a query on the server. PostgreSQL does not notice a closed connection while a query waits for a lock, so each
 * timeout would leave one connection behind. `statement_timeout` is no alternative, because PgBouncer refuses it.
 */
import type * as Driver from 'pg';
import { within } from '../../util/waiting';

/** Time limit in ms for the request. */
const TIME_LIMIT = 5000;

/** Members of the driver's connection that its types leave out. Its `Client.cancel` does not support TLS. */
type Connection = Driver.Connection & {
  readonly sslNegotiation?: string;
  connect(portOrPath: number | string, host?: string): void;
  requestSsl(): void;
  cancel(processId: number, secretKey: number): void;
};

/** The server's key for cancelling the queries of one connection. */
interface CancelKey {
  readonly processID: number;
  readonly secretKey: number;
}

/** Cancels the running query of `busy`. `spare` is an unopened client with the same settings, which carries the request. */
export async function cancelQuery(busy: Driver.ClientBase, spare: Driver.Client): Promise<void> {
  const { processID, secretKey } = busy as unknown as CancelKey;
  const { host, port, ssl } = spare;
  const connection = spare.connection as Connection;
  // The server sends no answer. It closes the connection when it has handled the request.
  const closed = new Promise((resolve) => connection.on('end', resolve).on('error', resolve));
  if (ssl && connection.sslNegotiation !== 'direct')
    connection.once('connect', () => connection.requestSsl());
  connection.once(ssl ? 'sslconnect' : 'connect', () => connection.cancel(processID, secretKey));
  if (host.startsWith('/')) connection.connect(`${host}/.s.PGSQL.${port}`);
  else connection.connect(port, host);
  await within(closed, TIME_LIMIT);
  connection.stream.destroy();
}
