// Runs a saga whose last step fails, and shows that all its effects are undone. Then runs it again without
// the failure. Run it with `npm run demo:saga`.
const { randomBytes } = require('node:crypto');
const { spawn } = require('node:child_process');
const { mkdirSync, mkdtempSync, readFileSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join, relative } = require('node:path');
const { createInterface } = require('node:readline');
const { startService } = require('./service');
const { fingerprint, lookAt, publishByHand } = require('./world');

const ROOT = join(__dirname, '..', '..');
const CLI = join(ROOT, 'dist', 'cli', 'main.js');
const SAGA = relative(ROOT, join(__dirname, 'publish.yaml'));
const id = randomBytes(3).toString('hex');
// A new cadre name, so that no other worker takes part.
const CONFIG = relative(ROOT, join(__dirname, 'cadre.config.ts'));
const COMMON = ['--config', CONFIG, '--cadre', `publishing-${id}`];

const folder = mkdtempSync(join(tmpdir(), 'cadre-publishing-'));
const children = new Set();
let ending;

function spawnCadre(args, env, stdio) {
  if (ending !== undefined) throw new Error('The demo was interrupted.');
  const child = spawn(process.execPath, [CLI, ...args], {
    cwd: ROOT,
    // The demo needs no model, even if CADRE_MODEL names one.
    env: { ...process.env, CADRE_MODEL: '', ...env },
    stdio,
    // A separate process group, so that Ctrl-C does not stop the process. `cleanUp` does.
    detached: true,
  });
  children.add(child);
  child.ended = new Promise((resolve) => child.once('close', resolve)).finally(() => children.delete(child));
  return child;
}

/**
 * Starts a long-running command, and returns the line of JSON that it prints when it is ready. Shows its
 * other output until the line with `✓`, such as the progress of a download.
 */
async function start(args, env) {
  const child = spawnCadre([...args, '--json'], env, ['ignore', 'pipe', 'pipe']);
  const [line] = await Promise.all([
    linesUntil(child.stdout, () => true),
    linesUntil(child.stderr, (said) => said.startsWith('✓'), console.log),
  ]);
  if (line === undefined) throw new Error(`cadre ${args[0]} ended before it was ready.`);
  return JSON.parse(line);
}

/**
 * Passes each line to `each`, and returns the first one for which `isLast` is true. Returns undefined if the
 * stream ends before.
 */
async function linesUntil(stream, isLast, each = () => undefined) {
  for await (const line of createInterface({ input: stream })) {
    each(line);
    if (!isLast(line)) continue;
    stream.resume();
    return line;
  }
  return undefined;
}

/** Runs a command in the terminal and returns its exit code. */
function type(args, env) {
  const all = [...args, ...COMMON];
  console.log(`\n$ npx --no-install cadre ${all.join(' ')}`);
  return spawnCadre(all, env, ['ignore', 'inherit', 'inherit']).ended;
}

function show(title, world) {
  console.log(`\n${title}`);
  for (const part of PARTS) {
    const count = String(world[part].length).padStart(3);
    console.log(`  ${part.padEnd(10)} ${count}   ${fingerprint(world[part])}`);
  }
}

const PARTS = ['files', 'rows', 'published'];

function same(part, one, other) {
  return fingerprint(one[part]) === fingerprint(other[part]);
}

/**
 * Runs the saga with the failure, and returns true if everything was undone. `meanwhile` collects a snapshot
 * for each 503 response.
 */
async function fail(place, service, env, meanwhile) {
  const before = await lookAt(place);
  show('Before: an article that was written by hand, with notes, a database row and a publication', before);
  service.setTrouble('mute');
  console.log(
    '\nNow the saga runs. The service publishes the new article, but returns 503 to all three attempts (about 1 s).\n' +
      'So the last step fails, and all steps are undone in reverse order.',
  );
  const code = await type(['saga', 'run', SAGA, '--id', `failing-${id}`], env);
  await type(['saga', 'show', `failing-${id}`], env);
  const [during = before] = await Promise.all(meanwhile);
  show('When the service first returned 503', during);
  const after = await lookAt(place);
  show('After the saga', after);
  const changed = PARTS.every((part) => !same(part, before, during));
  const whole = code !== 0 && changed && PARTS.every((part) => same(part, before, after));
  console.log(whole ? '✓ the hashes are the same as before' : '✗ not everything was changed and undone');
  return whole;
}

async function succeed(place, service, env) {
  service.setTrouble('none');
  console.log('\nNow the same saga with a working service.');
  const code = await type(['saga', 'run', SAGA, '--id', `published-${id}`], env);
  const world = await lookAt(place);
  show('After the saga', world);
  const files = world.files.map((file) => file.split(' ')[0]).filter((file) => !file.includes('.before'));
  for (const file of files) console.log(`  ${file}`);
  const article = readFileSync(join(place.desk, 'articles', 'database-failover.md'), 'utf8');
  console.log(`\n${article.split('\n').slice(0, 6).join('\n')}\n...`);
  const latest = JSON.parse(world.published.at(-1));
  const online = code === 0 && latest.key.startsWith(`published-${id}/`) && latest.text === article;
  console.log(online ? '✓ the article is online' : '✗ the article is not online');
  return online;
}

async function main() {
  const desk = join(folder, 'desk');
  mkdirSync(desk);
  const place = { desk, url: '' };
  console.log('This takes about 10 seconds.');
  const data = { CADRE_DATA: join(folder, 'data') };
  const { address } = await start(['server'], data);
  const meanwhile = [];
  const say = (line) => {
    console.log(`  service   ${line}`);
    if (line.includes('503')) meanwhile.push(lookAt(place));
  };
  const service = await startService({ port: 0, file: join(folder, 'published.json'), say });
  console.log(`✓ publishing service at ${service.url}`);
  place.url = service.url;
  const env = { ...data, TEMPORAL_ADDRESS: address, PUBLISHING_DESK: desk, PUBLISHING_URL: service.url };
  await start(['worker', ...COMMON], env);
  await publishByHand(place);
  const undone = await fail(place, service, env, meanwhile);
  const published = await succeed(place, service, env);
  return undone && published ? 0 : 1;
}

/** Stops all processes, the worker before the server, removes the folder, and exits. */
function end(code) {
  ending ??= cleanUp().then(() => process.exit(code));
  return ending;
}

async function cleanUp() {
  for (const child of [...children].toReversed()) {
    child.kill('SIGTERM');
    await child.ended;
  }
  rmSync(folder, { recursive: true, force: true });
}

process.once('SIGINT', () => void end(130));
// The output was closed, for example by `| head`.
process.stdout.on('error', () => void end(1));
main().then(end, (error) => {
  if (ending === undefined) console.error(error.message);
  return end(1);
});
