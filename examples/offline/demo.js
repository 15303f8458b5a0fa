// Shows how knowledge is merged after an offline period. A team on Temporal and a laptop share knowledge, and
// the laptop has its copy in a file. Both change it while the laptop is offline. After the laptop
// synchronises, both have all changes. Run it with `npm run demo:offline`.
const { execFile, spawn } = require('node:child_process');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { promisify } = require('node:util');
const { CadreClient } = require('cadre/client');

const ROOT = join(__dirname, '..', '..');
const CLI = join(ROOT, 'dist', 'cli', 'main.js');
const CONFIG = join(__dirname, 'cadre.config.js');
const LAPTOP = join(__dirname, 'laptop.js');
const CADRE = 'offline-demo';
const run = promisify(execFile);
const children = new Set();

/** Starts a long-running CLI command and returns its first line of JSON. */
function start(...args) {
  const child = spawn(process.execPath, [CLI, ...args, '--json'], { stdio: ['ignore', 'pipe', 'ignore'] });
  children.add(child);
  return new Promise((resolve, reject) => {
    let text = '';
    child.stdout.on('data', (chunk) => {
      text += chunk;
      const end = text.indexOf('\n');
      if (end >= 0) resolve(JSON.parse(text.slice(0, end)));
    });
    child.once('exit', (code) => reject(new Error(`${args[0]} exited with ${code} before it was ready`)));
  });
}

/** Runs a command on the laptop. Without an address, the laptop is offline. */
async function laptop(address, file, ...args) {
  const { TEMPORAL_ADDRESS: _, ...env } = process.env;
  const reach = address === undefined ? {} : { TEMPORAL_ADDRESS: address };
  const { stdout } = await run(process.execPath, [LAPTOP, file, ...args], {
    env: { ...env, ...reach, CADRE },
  });
  const where = address === undefined ? 'laptop, offline' : 'laptop, online';
  console.log(`${where}: ${args.join(' ')}`);
  for (const line of stdout.trimEnd().split('\n')) console.log(`  ${line}`);
}

async function note(client, text) {
  const step = { id: 'note', agent: 'notes', instruction: 'write it down', input: { text } };
  await (await client.start({ goal: text, plan: { steps: [step] } })).result();
  console.log(`team: noted "${text}"`);
}

async function main() {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-offline-'));
  const file = join(folder, 'replica.json');
  let client;
  try {
    const { address } = await start('server');
    await start('worker', '--config', CONFIG, '--address', address);
    client = await CadreClient.connect({ address, cadre: CADRE });
    await note(client, 'the depot opens at seven');
    await laptop(address, file, 'sync');
    await laptop(undefined, file, 'note', 'the north gate is closed');
    await laptop(undefined, file, 'forget', 'the depot opens at seven');
    await laptop(undefined, file, 'count', 'visits');
    await note(client, 'bring the spare key');
    await laptop(address, file, 'sync');
    const { crdts } = await client.knowledge.read();
    const notes = crdts.find(({ name }) => name === 'notes');
    const visits = crdts.find(({ name }) => name === 'visits');
    console.log('shared knowledge:');
    for (const { value, by } of notes.entries) console.log(`  ${JSON.stringify(value)} (${by})`);
    console.log(
      `  visits: ${JSON.stringify(visits.value)}, by ${[...new Set(visits.entries.map(({ by }) => by))].join(' and ')}`,
    );
    const { agree } = await client.knowledge.check();
    const isRight = agree && Number(visits.value) >= 3 && notes.value.includes('the north gate is closed');
    console.log(isRight ? '✓ no changes were lost' : '✗ some changes were lost');
    process.exitCode = isRight ? 0 : 1;
  } finally {
    await client?.close();
    for (const child of children) child.kill('SIGTERM');
    rmSync(folder, { recursive: true, force: true });
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
