// A rehearsal warns of a new prompt. The prompt is deployed anyway, and one command takes back its refunds, although
// a worker is killed. The model is scripted. Run it with `npm run demo:recall`.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { mkdtempSync, rmSync } = require('node:fs');
const { createServer } = require('node:http');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { json, text } = require('node:stream/consumers');
const { isDeepStrictEqual } = require('node:util');
const { CadreClient } = require('cadre/client');
const { ScriptedModel } = require('cadre/testing');
const { answer, writeMessage } = require('./script');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const DATA = mkdtempSync(join(tmpdir(), 'cadre-recall-'));
const NEW_PROMPT = { SUPPORT_PROMPT: 'If an order is late, refund it.' };
const CHATS_AT_ONCE = 10;
const children = [];

function cadre(command, variables, stderr) {
  const options = {
    cwd: __dirname,
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'pipe', stderr],
  };
  const child = spawn(process.execPath, [CLI, ...command.split(' ')], options);
  children.push(Object.assign(child, { ended: once(child, 'exit') }));
  return child;
}

/** Starts a server or a worker. Resolves when it is ready, with the JSON that it prints then. */
async function start(command, variables) {
  const child = cadre(`${command} --json`, variables, 'ignore');
  for await (const line of createInterface(child.stdout)) {
    const ready = JSON.parse(line);
    if (ready.error !== undefined) throw new Error(ready.error.message);
    return { child, ...ready };
  }
  throw new Error(`cadre ${command} ended before it was ready. Run it to see why.`);
}

/** Runs a command, and returns what it printed. */
async function run(command, variables) {
  const child = cadre(command, variables, 'inherit');
  const [printed, [code]] = await Promise.all([text(child.stdout), child.ended]);
  if (code !== 0) throw new Error(`${printed}cadre ${command} failed.`);
  return printed;
}

async function show(command, variables) {
  console.log(`\n$ cadre ${command}`);
  const printed = await run(command, variables);
  console.log(printed.trimEnd());
  return printed;
}

/** Starts the payment service. It emits `reversed` before it confirms that a refund is taken back. */
async function startPayments(refunds) {
  const respond = async (request, response) => {
    if (request.method === 'PUT') refunds.set(request.url, await json(request));
    else if (refunds.delete(request.url)) server.emit('reversed');
    response.end('done');
  };
  const server = createServer((request, response) => void respond(request, response));
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return server;
}

/** Runs one chat for each order from `first` to `last`. */
async function chat(first, last) {
  const client = await CadreClient.connect({ cadre: 'shop' });
  let next = first;
  const serveCustomers = async () => {
    for (let order = next++; order <= last; order = next++) {
      const thread = client.thread(`order-${order}`, { agent: 'support', owner: `customer-${order}` });
      await (await thread.send(writeMessage(order))).result();
    }
  };
  try {
    await Promise.all(Array.from({ length: CHATS_AT_ONCE }, serveCustomers));
  } finally {
    await client.close();
  }
}

function describe(refunds) {
  const amounts = [...refunds.values()].map(({ dollars }) => dollars);
  const count = (amount) => amounts.filter((other) => other === amount).length;
  return [...new Set(amounts)].map((amount) => `${count(amount)} refunds of $${amount}`).join(' and ');
}

async function findFreePort() {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return port;
}

async function main(model) {
  const refunds = new Map();
  const payments = await startPayments(refunds);
  Object.assign(process.env, {
    OPENAI_BASE_URL: model.url,
    OPENAI_API_KEY: 'any',
    SHOP_API: `http://127.0.0.1:${payments.address().port}`,
    CADRE_DATA: DATA,
    // The demo changes the current version of a deployment, so it never uses a server that is already running.
    TEMPORAL_ADDRESS: `127.0.0.1:${await findFreePort()}`,
  });
  await start('server');
  const [v1, v2] = ['v1', 'v2'].map((build) => `--deployment shop --build-id ${build}`);

  console.log('Version v1 answers 200 chats.');
  const worker = await start(`worker ${v1}`);
  await run(`deploy workers ${v1}`);
  await chat(1, 200);
  const correct = new Map(refunds);
  console.log(`The shop has paid ${describe(refunds)}.`);

  console.log(`\nSomeone shortens the prompt to "${NEW_PROMPT.SUPPORT_PROMPT}"`);
  await show('rehearse --agent support --since 1d --budget money=5', NEW_PROMPT);
  if (!isDeepStrictEqual(refunds, correct)) throw new Error('✗ The rehearsal has changed a refund.');

  console.log('\nThe prompt is deployed anyway as v2, and answers 50 chats before it is rolled back.');
  const bad = await start(`worker ${v2}`, NEW_PROMPT);
  await run(`deploy workers ${v2}`, NEW_PROMPT);
  await chat(201, 250);
  await run(`deploy workers ${v1}`);
  bad.child.kill('SIGTERM');
  console.log(`The shop has paid ${describe(refunds)}.`);

  const preview = await show(`undo ${v2} --since 2h`);
  const [, command] = /cadre (undo .*--yes.*)/.exec(preview);
  const replaced = once(payments, 'reversed').then(() => {
    worker.child.kill('SIGKILL');
    console.log('(the demo kills the worker, and starts another one)');
    return start(`worker ${v1}`);
  });
  await Promise.all([show(`${command} --no-worker`), replaced]);

  if (!isDeepStrictEqual(refunds, correct)) throw new Error(`✗ The shop has paid ${describe(refunds)}.`);
  console.log(`\n✓ The refunds of v2 are taken back. The ${describe(refunds)} stay.`);
}

async function cleanUp(model) {
  for (const child of children.toReversed()) {
    child.kill('SIGTERM');
    await child.ended;
  }
  await model.close();
  rmSync(DATA, { recursive: true, force: true });
}

void ScriptedModel.start(answer, { strict: true }).then((model) =>
  main(model)
    .catch((error) => {
      console.error(error.message);
      process.exitCode = 1;
    })
    .then(() => cleanUp(model)),
);
