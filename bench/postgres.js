// Measures how long PostgreSQL takes to list and remove one task's records, as the rest of the store grows.
const assert = require('node:assert');
const { createHash } = require('node:crypto');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { openArtifacts } = require('../dist/storage/open-artifacts');
const { printTable, summary, time } = require('./measure');
const { startPostgres } = require('./peers/dbos/postgres');

const PER_FOLDER = 100;
const PER_INSERT = 10_000;
const ROUNDS = { count: 30, warmups: 5 };

function fill({ database }, from) {
  const sql = `INSERT INTO ${database.schema}.objects (path, bytes, content)
    SELECT 'owners/' || md5((n / ${PER_FOLDER})::text) || '/' || n, 128, repeat(md5(n::text), 4)::bytea
    FROM generate_series($1::int, $1::int + ${PER_INSERT - 1}) AS n`;
  return database.query('ArtifactsUnavailable', sql, [from]);
}

/** Returns the median time of `count`, which gets another folder in each round. */
async function measure(first, count) {
  let number = first;
  const next = () => `owners/${createHash('md5').update(String(number++)).digest('hex')}`;
  return summary(await time(async () => assert.equal(await count(next()), PER_FOLDER), ROUNDS)).p50;
}

async function countRecords(store, folder) {
  let count = 0;
  for await (const _record of store.listRecords(folder)) count += 1;
  return count;
}

async function run({ quick }) {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-bench-'));
  const postgres = await startPostgres(folder);
  const results = [];
  try {
    const store = openArtifacts({ CADRE_ARTIFACTS: postgres.url('postgres') });
    let written = 0;
    for (const records of [10_000, quick ? 100_000 : 1_000_000]) {
      const first = written / PER_FOLDER;
      for (; written < records; written += PER_INSERT) await fill(store, written);
      const list = await measure(first, (name) => countRecords(store, name));
      results.push({ records, list, remove: await measure(first, (name) => store.removeRecords(name)) });
    }
  } finally {
    await postgres.stop();
    rmSync(folder, { recursive: true, force: true });
  }
  printTable([
    ['records in the store', `list ${PER_FOLDER}, ms`, `remove ${PER_FOLDER}, ms`],
    ...results.map(({ records, list, remove }) => [records, list.toFixed(1), remove.toFixed(1)]),
  ]);
  return results;
}

module.exports = { run };
