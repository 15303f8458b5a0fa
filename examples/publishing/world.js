// Reads everything that the agents can change: the files on the desk, the rows in the database, and the
// published articles.
const { createHash } = require('node:crypto');
const { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } = require('node:fs');
const { dirname, join } = require('node:path');
const { DatabaseSync } = require('node:sqlite');

/** Returns a snapshot as three lists of strings, which can be compared. */
async function lookAt({ desk, url }) {
  const editions = await (await fetch(`${url}/editions`)).json();
  return {
    files: filesOf(desk).map((file) => `${file} ${digest(readFileSync(join(desk, file)))}`),
    rows: rowsOf(join(desk, 'findings.db')).map((row) => JSON.stringify(row)),
    published: editions.map((edition) => JSON.stringify(edition)),
  };
}

/** Returns all files on the desk except the database, whose rows are compared instead. */
function filesOf(desk) {
  return readdirSync(desk, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.startsWith('findings.db'))
    .map((entry) => join(entry.parentPath, entry.name).slice(desk.length + 1))
    .sort();
}

function rowsOf(file) {
  if (!existsSync(file)) return [];
  const database = new DatabaseSync(file, { timeout: 5000 });
  const rows = database.prepare('SELECT article, text, source FROM findings ORDER BY rowid').all();
  database.close();
  return rows;
}

function digest(content) {
  return createHash('sha256').update(content).digest('hex');
}

/** Returns the first characters of a hash over a list, such as `3f2a90cd`. */
function fingerprint(list) {
  return digest(list.join('\n')).slice(0, 8);
}

/** Creates an earlier version of the article, which compensation must restore. */
async function publishByHand({ desk, url }) {
  const article = 'database-failover';
  const text = '# Failing over\n\nAsk Ana before you fail over.\n';
  for (const [file, content] of [
    [`notes/${article}/ana.md`, '- Ask Ana.\n'],
    [`articles/${article}.md`, text],
    ['index.md', `- [Failing over](articles/${article}.md)\n`],
  ]) {
    mkdirSync(dirname(join(desk, file)), { recursive: true });
    writeFileSync(join(desk, file), content);
  }
  const database = new DatabaseSync(join(desk, 'findings.db'));
  database.exec(
    'CREATE TABLE findings (article TEXT, text TEXT, source TEXT, action TEXT, number INTEGER, PRIMARY KEY (action, number))',
  );
  database
    .prepare('INSERT INTO findings VALUES (?, ?, ?, ?, ?)')
    .run(article, 'Ask Ana.', 'ana.md#L1', 'by hand', 0);
  database.close();
  await fetch(`${url}/editions`, {
    method: 'POST',
    headers: { 'idempotency-key': 'by hand' },
    body: JSON.stringify({ article, text }),
  });
}

module.exports = { lookAt, fingerprint, publishByHand };
