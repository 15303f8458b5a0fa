// Makes the archives of `STORES`, or only those named as arguments. Run it in a built checkout of the
// release, as ../README.md describes. `PG_BIN` is the folder of PostgreSQL 15's programs.
const assert = require('node:assert/strict');
const { mkdtempSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { createJiti } = require('jiti');
const {
  assertNoDeadlines,
  dumpDatabase,
  hangs,
  keepClosedWorkflows,
  pack,
  prepare,
  until,
} = require('../storing');

const requireTypeScript = createJiti(__filename);
const { REVIEW, ROWS, STORES } = requireTypeScript('./inputs.ts');
const { Installation } = requireTypeScript('./installation.ts');
const { chooseAction, reply } = requireTypeScript('./script.ts');

/** The configuration that has written the part `defaults`. Only the release can load it. */
const EARLIER_CONFIG = `
import { defineConfig } from 'cadre';
import { options } from './options';

export default defineConfig(options);
`;

const WRITES = ['failed', 'thrown', 'refused', 'repeated'];

/** `settle` stores work that ends or waits. `hang` runs last, and starts the work in which the worker is killed. */
const PARTS = {
  writes: {
    async settle(site) {
      for (const name of WRITES) {
        await complete(site, `${name}-done`);
        await startAsking(site, `${name}-asks`);
      }
      await assert.rejects(complete(site, 'rejected-done'), { type: 'StepFailed', message: /wire/ });
      await startAsking(site, 'parallel-first');
      await startAsking(site, 'parallel-second');
      await site.answer('parallel-second', 'yes');
      await until(() => site.effects('parallel-second').includes('upgrade'));
      await until(() => site.findAskingStep('parallel-second'));
    },
    hang: (site) => startHanging(site, [...WRITES, 'parallel']),
  },

  additions: {
    async settle(site) {
      await complete(site, 'vote-done');
      for (const name of ['board', 'dropped', 'picture']) await startAsking(site, `${name}-asks`);
    },
    async hang(site) {
      await until(async () => (await site.client.status()).leader.value?.status === 'none');
      await startHanging(site, ['board', 'dropped']);
    },
  },

  requests: {
    async settle(site) {
      await complete(site, 'large-done');
      await startAsking(site, 'returned-asks');
      await startAsking(site, 'survey-asks');
      await site.answer('survey-asks', REVIEW);
      await until(async () =>
        (await site.client.inbox()).some(({ question }) => question?.includes('return?')),
      );
    },
    async hang(site, { parts }) {
      const rows = ROWS.map((guest) => ({ guest }));
      await site.client.batch({ id: 'guests', task: 'repeated', rows, atOnce: 1, tenant: 'acme' });
      await hangs(site, ROWS[2]);
      await site.start('repaired-stalls');
      await until(() => site.model.calls.some(({ request }) => isStalled(request)));
      // The election of the part `additions` must stay asleep.
      await startHanging(site, ['returned', 'relayed', ...(parts.includes('additions') ? [] : ['vote'])]);
    },
  },

  knowledge: {
    async settle(site, _store, seen) {
      for (const id of ['code-done', 'tenant-acme-done', 'tenant-globex-done']) await complete(site, id);
      for (const name of ['code', 'model', 'handoff', 'many', 'tenant-acme'])
        await startAsking(site, `${name}-asks`);
      const stopped = await site.start('resumed-asks', { budget: { steps: 1 } });
      await assert.rejects(stopped.result(), { type: 'BudgetReached' });
      seen.resumed = (await stopped.resume({ budget: { steps: 50 } })).id;
      await until(() => site.findAskingStep(seen.resumed));
    },
    async hang(site) {
      await site.start('map');
      await hangs(site, 'map-2-hangs');
      await startHanging(site, ['code', 'model', 'handoff', 'once', 'tenant-globex']);
    },
  },

  chats: {
    async settle(site, _store, seen) {
      for (const thread of ['acme-idle', 'globex-idle']) await site.say(thread, `guest:learns-${thread}`);
      await site.say('thrifty', 'guest:thrifty-first');
      for (const turn of ['first', 'second', 'overflows'])
        await site.say('globex-summary', `guest:chat-${turn}`);
      seen.tab = await askInTab(site, 'globex-summary', 'guest:chat-asks');
      await site.say('busy', 'guest:chat-before');
    },
    async hang(site, _store, seen) {
      const killed = await site.thread('busy').send('guest:chat-hangs');
      await hangs(site, 'chat-hangs');
      const queued = await site.thread('busy').send('guest:chat-queued');
      seen.turns = { killed: killed.id, queued: queued.id };
    },
  },

  defaults: {
    async settle(site, _store, seen) {
      await complete(site, 'tainted-done');
      for (const id of ['tainted-asks', 'relayed-pays', 'code-asks']) await startAsking(site, id);
      await site.start('stay-waits');
      await (await site.start('stay-asks')).send('room', 'attic');
      await until(() => site.findAskingStep('stay-asks'));
      await until(() => site.effects('stay-waits').includes('scout'));
      seen.tab = await askInTab(site, 'tainted', 'guest:tainted-chat');
    },
    hang: (site) => startHanging(site, ['tainted']),
  },
};

/** Returns true for the model call that repairs the auditor's answer. The worker is killed in that call. */
function isStalled(request) {
  return request.system.includes('You are the auditor') && chooseAction(request) === 'answer';
}

/** Starts a task. If its name says so, a person refuses its first write. */
async function start(site, id) {
  const task = await site.start(id);
  if (id.startsWith('refused')) await until(() => site.answer(id, 'no'));
  return task;
}

async function complete(site, id) {
  await (await start(site, id)).result();
}

async function startAsking(site, id) {
  await start(site, id);
  await until(() => site.findAskingStep(id));
}

async function startHanging(site, names) {
  const ids = names.map((name) => `${name}-hangs`);
  await Promise.all(ids.map((id) => start(site, id)));
  await Promise.all(ids.map((id) => hangs(site, id)));
}

/** Returns the messages of a tab whose turn waits for an approval. */
async function askInTab(site, thread, text) {
  const tab = site.openTab(thread, await site.handler.messages({ thread }));
  await tab.sendMessage({ text });
  await until(() => tab.hasStatus('waiting'));
  return tab.messages;
}

async function writeArchive(name) {
  const store = STORES[name];
  const script = (request) => (isStalled(request) ? { kind: 'hang' } : reply(request));
  const site = new Installation(mkdtempSync(join(tmpdir(), 'cadre-stored-')), name, script);
  const variables = store.variable === undefined ? {} : { [store.variable]: '1' };
  const files = ['seen.json'];
  const seen = {};
  if (store.parts.includes('defaults')) writeFileSync(site.file('team/cadre.config.ts'), EARLIER_CONFIG);
  // The client in this process reads the variable too.
  Object.assign(process.env, variables);
  try {
    await site.startServers({ ...prepare(site), ...variables });
    await keepClosedWorkflows(site.client);
    const worker = await site.startWorker();
    await Promise.all(store.parts.map((part) => PARTS[part].settle(site, store, seen)));
    // From here on, steps hang. The worker must be killed before their attempts time out.
    await Promise.all(store.parts.map((part) => PARTS[part].hang(site, store, seen)));
    await worker.stop('SIGKILL');
    await assertNoDeadlines(site.client.temporal);
    writeFileSync(site.file('seen.json'), JSON.stringify(seen));
    if (store.postgres) files.push(dumpDatabase(site));
  } finally {
    await site.close();
    delete process.env[store.variable];
  }
  // An archive cannot hold the socket of the killed worker.
  rmSync(site.file('data/workers'), { recursive: true, force: true });
  pack(site, join(__dirname, `${name}.tar.gz`), files);
}

async function main(names) {
  for (const name of names.length > 0 ? names : Object.keys(STORES)) await writeArchive(name);
}

main(process.argv.slice(2)).catch((error) => {
  console.error(error);
  process.exit(1);
});
