// An assistant remembers Ada across threads, shows nothing of it to Bob, and forgets on request. The model is scripted.
// Run it with `npm run demo:assistant`.
const { spawn } = require('node:child_process');
const { randomUUID } = require('node:crypto');
const { once } = require('node:events');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { CadreClient } = require('cadre/client');
const { ScriptedModel } = require('cadre/testing');
const { answer } = require('./script');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const DATA = mkdtempSync(join(tmpdir(), 'cadre-assistant-'));
const children = [];

/** Starts a server or a worker. Resolves when it is ready, with the JSON that it prints then. */
async function start(...args) {
  const child = spawn(process.execPath, [CLI, ...args, '--json'], { stdio: ['ignore', 'pipe', 'ignore'] });
  children.push(Object.assign(child, { ended: once(child, 'exit') }));
  for await (const line of createInterface(child.stdout)) {
    const ready = JSON.parse(line);
    if (ready.error !== undefined) throw new Error(ready.error.message);
    return ready;
  }
  throw new Error(`cadre ${args[0]} ended before it was ready. Run it to see why.`);
}

/** Sends each message in a new thread. */
async function chat(client, id, text) {
  const thread = client.thread(randomUUID(), { agent: 'assistant', owner: id, context: { user: { id } } });
  const turn = await thread.send(text);
  console.log(`${id}: ${text}\n  ${await turn.result()}`);
}

async function main(model) {
  Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any', CADRE_DATA: DATA });
  process.env.TEMPORAL_ADDRESS = (await start('server')).address;
  await start('worker', '--config', join(__dirname, 'cadre.config.ts'));
  const client = await CadreClient.connect({ cadre: 'assistant' });
  try {
    await chat(client, 'ada', 'I live in Oslo.');
    await chat(client, 'ada', 'Where do I live?');
    await chat(client, 'bob', 'Where do I live?');
    await chat(client, 'ada', 'Forget where I live.');
    await chat(client, 'ada', 'Where do I live?');
  } finally {
    await client.close();
  }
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
