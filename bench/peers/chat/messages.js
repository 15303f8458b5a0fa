/** The app's table of messages. The peers keep no conversation themselves. */
import pg from 'pg';

// Vercel Workflow bundles a second copy of this module, which shares the pool.
globalThis.appPool ??= new pg.Pool({ connectionString: process.env.DATABASE_URL, max: 5 });
const pool = globalThis.appPool;

export async function createTable() {
  await pool.query(`CREATE TABLE IF NOT EXISTS messages (
    chat text, id text, number bigserial, content jsonb, PRIMARY KEY (chat, id))`);
}

export async function saveMessages(chat, id, messages) {
  const sql = 'INSERT INTO messages (chat, id, content) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING';
  await pool.query(sql, [chat, id, JSON.stringify(messages)]);
}

export async function loadMessages(chat) {
  const { rows } = await pool.query('SELECT content FROM messages WHERE chat = $1 ORDER BY number', [chat]);
  return rows.flatMap(({ content }) => content);
}
