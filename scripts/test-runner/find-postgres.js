const { existsSync, readdirSync } = require('node:fs');
const path = require('node:path');

const PROGRAMS = ['initdb', 'postgres', 'psql'];
/** Debian and Homebrew keep one folder per version here, which is not on PATH. */
const PARENTS = ['/usr/lib/postgresql', '/opt/homebrew/opt', '/usr/local/opt'];

/**
 * Returns the folder of an installed PostgreSQL's programs: `PG_BIN`, a folder on PATH, or the newest version from Debian or
 * Homebrew. Returns undefined if there is none.
 */
function findPostgres({ PG_BIN, PATH = '' } = process.env, parents = PARENTS) {
  if (PG_BIN) return path.resolve(PG_BIN);
  const folders = [...splitPath(PATH), ...parents.flatMap(listVersions)];
  return folders.find((folder) => PROGRAMS.every((name) => existsSync(path.join(folder, name))));
}

/** True if PostgreSQL is installed, or micromamba can install it. */
function canStartPostgres() {
  const hasMicromamba = (folder) => existsSync(path.join(folder, 'micromamba'));
  return findPostgres() !== undefined || splitPath(process.env.PATH ?? '').some(hasMicromamba);
}

function splitPath(text) {
  return text.split(path.delimiter).filter(Boolean);
}

function listVersions(parent) {
  return (existsSync(parent) ? readdirSync(parent) : [])
    .filter((name) => /^(postgresql@)?\d+$/.test(name))
    .sort((a, b) => b.localeCompare(a, 'en', { numeric: true }))
    .map((name) => path.join(parent, name, 'bin'));
}

module.exports = { canStartPostgres, findPostgres };
