/**
 * A streamed chat turn with a tool on PostgreSQL: Cadre next to the AI SDK alone, Vercel Workflow and DBOS.
 * peers/README.md describes the set-up. A saved run also fills the tables of docs/performance.md.
 */
const { PostgresStreamStore } = require('../dist/storage/streams/postgres-stream-store');
const { startModel } = require('./chat/model');
const { updatePage } = require('./chat/page');
const { importTurns, openChat, openSidebar, sendTurn } = require('./chat/requests');
const { countRoundTrips } = require('./chat/round-trips');
const { System } = require('./chat/system');
const { tablesOf } = require('./chat/tables');
const { chooseByName, printTable } = require('./measure');
const { install } = require('./peers/install');
const { versionOf } = require('./peers/programs');
const { mapConcurrently } = require('./peers/work');

/** `rounds` is the number of samples with one chat. `sidebar` is the number of chats on a page. */
const FULL = { chats: 20, rounds: 3, sidebar: 100 };
const QUICK = { chats: 2, rounds: 1, sidebar: 10 };
/** The peers that are far from Cadre get one sample, which saves a minute. */
const SAMPLED_ONCE = ['ai-sdk', 'vercel'];
const PACKAGES = ['ai', 'workflow', '@workflow/world-postgres', '@dbos-inc/dbos-sdk'];
const SIDEBAR_OWNER = 'regular';
const WARM_UPS_AT_ONCE = 4;

/** Returns the systems with the given names, or all. `dbos-same` writes live output as often as Cadre. */
function chooseSystems(names) {
  const { pieceInterval: interval } = new PostgresStreamStore({ schema: 'unused' });
  const all = [
    { name: 'cadre', title: 'Cadre', program: 'cadre' },
    { name: 'ai-sdk', title: 'AI SDK alone', program: 'ai-sdk' },
    { name: 'vercel', title: 'Vercel Workflow', program: 'vercel' },
    { name: 'dbos', title: 'DBOS, 20 ms', program: 'dbos', interval: 20 },
    { name: 'dbos-same', title: `DBOS, ${interval} ms`, program: 'dbos', interval },
  ];
  return chooseByName(all, names);
}

async function run({ quick, systems: names }) {
  const sizes = quick ? QUICK : FULL;
  const chosen = chooseSystems(names);
  const hasPeers = chosen.some(({ name }) => name !== 'cadre');
  if (hasPeers) await install('chat');
  const model = await startModel();
  const systems = chosen.map((system) => new System(system, model));
  try {
    const measured = await measure(systems, sizes);
    const { postgres, temporal } = systems[0].servers;
    const versions = [
      `Node ${process.versions.node}`,
      `PostgreSQL ${postgres.version}`,
      ...(temporal ? [`Temporal server ${temporal.version}`] : []),
      ...(hasPeers ? PACKAGES.map((name) => `${name} ${versionOf('chat', name)}`) : []),
    ];
    const results = { sizes, versions, systems: measured };
    for (const table of Object.values(tablesOf(results))) {
      console.log();
      printTable(table);
    }
    return results;
  } finally {
    await Promise.all(systems.map((system) => system.stop()));
    model.close();
  }
}

/** Returns the figures of each system. A peer that fails is left out, with a message. */
async function measure(systems, sizes) {
  const began = performance.now();
  const chats = Array.from({ length: sizes.chats }, (_, at) => `user${at}_chat`);
  const figures = new Map(
    systems.map((system) => [system, { name: system.name, title: system.title, one: [], firstTexts: [] }]),
  );
  const countRounds = ({ name }) => (SAMPLED_ONCE.includes(name) ? 1 : sizes.rounds);
  /** Runs a part on all systems. In timed parts they take turns, so that a change of the machine's speed affects all. */
  const runPart = async (title, work, atOnce = 1) => {
    await mapConcurrently([...figures], atOnce, async ([system, found]) => {
      try {
        await work(system, found);
      } catch (error) {
        if (system.name === 'cadre' || figures.size === 1) throw error;
        console.error(`  ${system.title} is left out: ${error.message}`);
        figures.delete(system);
        await system.stopApp();
      }
    });
    console.error(`  ${Math.round((performance.now() - began) / 1000)} s: ${title}`);
  };

  await runPart('started', (system) => system.start());
  await runPart('warmed up', (system) => warmUp(system, chats, sizes), systems.length);
  await runPart(`${chats.length} chats at once`, (system, found) => measureMany(system, found, chats));
  for (let round = 0; round < sizes.rounds; round += 1)
    await runPart(`one chat, round ${round + 1}`, async (system, found) => {
      if (round < countRounds(system)) await measureOne(system, found, chats, round);
    });
  await runPart('restarted behind proxies', (system, found) => restart(system, found, chats), systems.length);
  await runPart('round trips', async (system, found) => {
    found.trips = await countRoundTrips(system, chats.slice(0, Math.min(2, countRounds(system))));
  });
  await runPart('reads', (system, found) => measureReads(system, found, chats, sizes), systems.length);
  return [...figures.values()];
}

/** Gives the chats 14 to 23 imported turns and a real one. Their lengths differ, because Cadre stores turns in blocks. */
async function warmUp(system, chats, { sidebar }) {
  const sendToAll = (ids) => mapConcurrently(ids, WARM_UPS_AT_ONCE, (id) => sendTurn(system, id, 'quick'));
  for (const [at, chat] of chats.entries()) await importTurns(system, chat, 14 + ((at + 4) % 10));
  await sendToAll(chats);
  if (system.name !== 'cadre') return;
  // The owner has a tenth more chats than fit on a page. As many have a real turn, and the others only an imported one.
  const listed = Array.from({ length: sidebar + sidebar / 10 }, (_, at) => `${SIDEBAR_OWNER}_${at}`);
  await mapConcurrently(listed, WARM_UPS_AT_ONCE, (chat) => importTurns(system, chat, 1));
  await sendToAll(listed.slice(sidebar));
}

async function measureMany(system, found, chats) {
  // Opens the connections that have closed while the other systems ran.
  await sendTurn(system, chats.at(-1), 'quick');
  const period = {};
  const sample = await system.measure(async () => {
    period.from = new Date();
    return Promise.all(chats.map((chat) => sendTurn(system, chat, 'real')));
  });
  found.many = [sample];
  found.historyBytes = await system.servers.temporal?.sumHistoryBytes({ ...period, to: new Date() });
}

/** Measures one turn. Two quick turns before it are further samples of the time to the first text. */
async function measureOne(system, found, chats, round) {
  const chatAt = (at) => chats[(round * 3 + at) % chats.length];
  await sendTurn(system, chats.at(-1), 'quick');
  for (const chat of [chatAt(1), chatAt(2)]) {
    await system.settle();
    found.firstTexts.push((await sendTurn(system, chat, 'quick')).firstText);
  }
  const sample = await system.measure(async () => [await sendTurn(system, chatAt(0), 'real')]);
  found.one.push(sample);
  found.firstTexts.push(sample.result[0].firstText);
}

/** Notes the peak memory, and starts new processes that use the links. */
async function restart(system, found, chats) {
  const { postgres: _shared, ...memory } = system.readUsage().memory;
  found.memory = Object.values(memory).reduce((sum, peak) => sum + peak, 0) / 1024;
  await system.launch(system.links);
  await sendTurn(system, chats[0], 'quick');
}

/** Checks that the system has stored an answer. For Cadre, also counts the requests of a page load. */
async function measureReads(system, found, chats, { sidebar }) {
  const open = () => openChat(system, chats.at(-1), found.many[0].result.at(-1).id);
  if (system.name !== 'cadre') return open();
  // An idle worker makes requests too.
  await system.worker.stop();
  const count = async (work) => {
    const { statements, calls } = (await system.measure(work)).used;
    return { statements, calls };
  };
  found.reads = {
    chat: await count(open),
    sidebar: await count(() => openSidebar(system, SIDEBAR_OWNER, sidebar)),
  };
}

module.exports = { publish: updatePage, run };
