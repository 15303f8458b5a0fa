import { Client } from 'pg';
import { withBase64 } from './encryption';

/** Returns the rows of all tables of a PostgreSQL database, followed by their decoded base64. Uses none of Cadre's code. */
export async function readDatabaseText(address: string): Promise<string> {
  const client = new Client(address);
  await client.connect();
  try {
    const tables = await client.query<{ name: string }>(
      'SELECT relid::regclass::text AS name FROM pg_stat_user_tables',
    );
    const texts: string[] = [];
    for (const { name } of tables.rows) {
      const { rows } = await client.query<unknown[]>({ text: `SELECT * FROM ${name}`, rowMode: 'array' });
      for (const value of rows.flat(2))
        texts.push(Buffer.isBuffer(value) ? value.toString('latin1') : JSON.stringify(value));
    }
    return withBase64(texts.join('\n'));
  } finally {
    await client.end();
  }
}
