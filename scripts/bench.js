/**
 * `npm run bench` runs all benchmarks, `npm run bench -- NAME` runs one. `--quick` runs fewer rounds, and
 * `--json` also prints JSON. Full runs write `NAME.json` and `NAME.md` to bench/results, with a description
 * of the machine. Quick runs write to bench/results/latest, unless `--save` is set.
 * `streams --stores redis,postgres` measures only these stores, and also writes to bench/results/latest.
 * `chat --systems cadre,dbos` does the same for these systems, and so does `delegates`.
 * `dev-loop --against FOLDER` also measures the built Cadre in that folder, and so does `board`.
 */
const os = require('node:os');
const { parseArgs } = require('node:util');
const { prepare } = require('./prepare');

/** The benchmarks, with their approximate duration in full and with `--quick`. */
const BENCHMARKS = {
  delegates: ['ten minutes', 'six minutes'],
  chat: ['five minutes', 'two minutes'],
  'real-work': ['15 minutes', '90 seconds'],
  'batch-growth': ['ten minutes', 'one minute'],
  run: ['five minutes', 'half a minute'],
  scale: ['ten minutes', 'six minutes'],
  streams: ['five minutes', 'two minutes'],
  election: ['15 minutes', 'two minutes'],
  wake: ['five minutes', 'a minute'],
  'start-up': ['four minutes', 'half a minute'],
  'dev-loop': ['one minute', 'half a minute'],
  lambda: ['eight minutes', 'two minutes'],
  page: ['a minute', 'half a minute'],
  'team-cost': ['six minutes', 'one minute'],
  board: ['eight minutes', 'three minutes'],
  bill: ['two minutes', 'one minute'],
  saves: ['three minutes', 'one minute'],
  documents: ['three minutes', 'half a minute'],
  model: ['ten minutes', 'one minute'],
  overhead: ['ten minutes', 'one minute'],
  growth: ['40 minutes', 'four minutes'],
  interfaces: ['ten minutes', 'six minutes'],
  'long-agents': ['four minutes', 'one minute'],
  'open-chats': ['six minutes', 'one minute'],
  thread: ['five minutes', 'half a minute'],
  postgres: ['one minute', 'ten seconds'],
  'user-memory': ['four minutes', 'one minute'],
  'tenant-knowledge': ['two minutes', 'half a minute'],
  workspaces: ['four minutes', 'one minute'],
};

const OPTIONS = {
  quick: { type: 'boolean', default: false },
  json: { type: 'boolean', default: false },
  stores: { type: 'string' },
  systems: { type: 'string' },
  against: { type: 'string' },
  save: { type: 'boolean', default: false },
};

async function main() {
  const { values: options, positionals: names } = parseArgs({ options: OPTIONS, allowPositionals: true });
  const unknown = names.find((name) => !Object.hasOwn(BENCHMARKS, name));
  if (unknown !== undefined)
    throw new Error(`There is no benchmark "${unknown}"; there are ${Object.keys(BENCHMARKS).join(', ')}.`);
  const stores = options.stores?.split(',');
  if (stores && names.join() !== 'streams')
    throw new Error('--stores applies only to the benchmark "streams".');
  const systems = options.systems?.split(',');
  if (systems && !['chat', 'delegates'].includes(names.join()))
    throw new Error('--systems applies only to the benchmark "chat" or "delegates".');
  const { against } = options;
  if (against && !['dev-loop', 'board'].includes(names.join()))
    throw new Error('--against applies only to the benchmark "dev-loop" or "board".');
  await prepare();
  require('../dist/workers/runtime').installRuntime('ERROR');
  const { aboutMachine, machine, writeResults } = require('../bench/machine');
  const { markdownTable, takeTables } = require('../bench/measure');
  const { quick } = options;
  console.log(
    `Node ${process.versions.node}, ${os.cpus().length} cores (${os.cpus()[0].model}), load ${os.loadavg()[0].toFixed(2)}`,
  );
  const results = {};
  for (const name of names.length === 0 ? Object.keys(BENCHMARKS) : names) {
    console.error(`\n${name}: up to ${BENCHMARKS[name][quick ? 1 : 0]}`);
    const before = machine();
    const benchmark = require(`../bench/${name}`);
    const result = await benchmark.run({ quick, stores, systems, against });
    results[name] = result;
    const markdown = `${[aboutMachine(before), ...takeTables().map(markdownTable)].join('\n\n')}\n`;
    const full = options.save || (!quick && !stores && !systems);
    writeResults(name, { full, markdown, machine: before, quick, results: result });
    if (full) benchmark.publish?.();
  }
  if (options.json) console.log(JSON.stringify(results));
}

// Exit explicitly, so that the handlers of `exit` stop the servers.
process.once('SIGINT', () => process.exit(130));

main().then(
  () => process.exit(0),
  (error) => {
    console.error(error.message);
    process.exit(1);
  },
);
