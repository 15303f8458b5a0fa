/**
 * Installs the dependencies of the peers' drivers into bench/peers/NAME/node_modules, which git ignores. Uses
 * the versions in their lock files, and skips peers that are up to date.
 * `node bench/peers/install.js [NAME…]` installs the named peers, or all.
 */
const { spawn } = require('node:child_process');
const { createHash } = require('node:crypto');
const { existsSync, readFileSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');

/** The peers, with the approximate duration of their installation. */
const PEERS = {
  restate: 'about 10 s, 120 MB',
  dbos: 'about 5 s',
  delegates: 'about 30 s, 300 MB',
  chat: 'about 30 s, 300 MB',
};

/** Turns off installation statistics. */
const QUIET = { SCARF_ANALYTICS: 'false', DO_NOT_TRACK: '1' };

/**
 * Installs a peer if necessary. Peers without packages need no installation. Resolves to `{ missing }`,
 * a sentence that says why the peer cannot run here, or to `{}`. Rejects with npm's output.
 */
async function install(name, { say = (line) => console.error(line) } = {}) {
  const place = join(__dirname, name);
  const missing = setupOf(place).missing?.();
  if (missing !== undefined) return { missing };
  if (existsSync(join(place, 'package.json')) && !isInstalled(place)) {
    say(`Installing ${name} for the benchmark (npm ci in bench/peers/${name}): ${PEERS[name] ?? 'a while'}.`);
    const began = performance.now();
    await run(place);
    writeFileSync(stampOf(place), fingerprint(place));
    say(`  ${((performance.now() - began) / 1000).toFixed(0)} s`);
  }
  return {};
}

function setupOf(place) {
  const file = join(place, 'setup.js');
  return existsSync(file) ? require(file) : {};
}

/** File that is written after a successful installation. */
function stampOf(place) {
  return join(place, 'node_modules', '.installed');
}

/** Identifies the requested packages and the Node version for which native modules were built. */
function fingerprint(place) {
  const lock = readFileSync(join(place, 'package-lock.json'));
  return `${process.versions.modules} ${createHash('sha256').update(lock).digest('hex')}\n`;
}

/** True if all packages in the peer's lock file are installed. */
function isInstalled(place) {
  return existsSync(stampOf(place)) && readFileSync(stampOf(place), 'utf8') === fingerprint(place);
}

function run(place) {
  const args = ['ci', '--no-audit', '--no-fund', '--loglevel=error', '--include=optional'];
  return new Promise((resolve, reject) => {
    const child = spawn('npm', args, { cwd: place, env: { ...process.env, ...QUIET } });
    const said = [];
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => said.push(chunk));
    child.once('error', reject);
    child.once('close', (code) => {
      if (code === 0) resolve();
      else reject(new Error(`npm ci in ${place} ended with ${code}\n${Buffer.concat(said).toString()}`));
    });
  });
}

module.exports = { install };

async function main(names) {
  for (const name of names.length === 0 ? Object.keys(PEERS) : names) {
    const { missing } = await install(name);
    console.error(missing === undefined ? `${name}: ready` : `${name}: left out: ${missing}`);
  }
}

if (require.main === module)
  main(process.argv.slice(2)).catch((error) => {
    console.error(error.message);
    process.exit(1);
  });
