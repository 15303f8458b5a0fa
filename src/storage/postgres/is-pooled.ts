import type { Client } from 'pg';

/**
 * Returns true if a pooler or a proxy answers the open `client`. It announces an invented process id, because it routes
 * the requests to cancel a query itself. Its mode is not visible, so the client must not rely on its session.
 */
export async function isPooled(client: Client): Promise<boolean> {
  const { rows } = await client.query<{ id: number }>('SELECT pg_backend_pid() AS id');
  return rows[0]?.id !== Reflect.get(client, 'processID');
}
