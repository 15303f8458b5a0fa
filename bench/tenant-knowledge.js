// Measures the time, the CPU and the storage of a task with one step, for tenants with little and with much knowledge.
const { strictEqual } = require('node:assert');
const { readdirSync, statSync } = require('node:fs');
const { join } = require('node:path');
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam } = require('../dist');
const { join: merge, noKnowledge } = require('../dist/core/crdt/knowledge');
const { TenantStore } = require('../dist/storage/knowledge/tenant-store');
const { printTable } = require('./measure');
const { withStack } = require('./stack');

const CASES = [
  { tenant: 'empty', entries: 0, length: 14 },
  { tenant: 'small', entries: 10, length: 1000 },
  { tenant: 'findings', entries: 4200, length: 1000 },
  { tenant: 'invoices', entries: 60_000, length: 14 },
];

const common = { description: 'Checks a value', input: z.object({ value: z.string(), adds: z.boolean() }) };
const clerk = defineAgent({
  ...common,
  name: 'clerk',
  output: z.boolean(),
  async act({ value, adds }, { knowledge }) {
    const isKnown = await knowledge.set('values').has(value);
    if (adds) knowledge.set('values').add(value);
    return isKnown;
  },
});
const check = defineTask({ ...common, name: 'check', run: (input, { call }) => call(clerk, input) });

const makeValue = (index, length) => String(index).padEnd(length, '.');

function fill(client, { tenant, entries, length }) {
  const team = { namespace: client.temporal.options.namespace, cadre: client.cadre };
  return new TenantStore(client.artifacts, team, tenant).write({
    id: 'fill',
    change(replica) {
      const delta = noKnowledge('keys');
      for (let index = 0; index < entries; index += 1) {
        const operation = { type: 'orSet', name: 'values', add: makeValue(index, length) };
        merge(delta, replica.apply(operation, Date.now(), Infinity));
      }
      return delta;
    },
  });
}

function measureFolder(folder) {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  return files.reduce((sum, file) => sum + statSync(join(file.parentPath, file.name)).size, 0);
}

/** Returns the medians of the time and the CPU in ms, and the mean of the stored bytes. The CPU includes the client's. */
async function measureTasks(client, { tenant, entries, length }, adds, tasks) {
  const before = measureFolder(client.artifacts.folder);
  const [times, cpu] = [[], []];
  for (let index = 0; index < tasks; index += 1) {
    const [began, used] = [performance.now(), process.cpuUsage()];
    const input = { value: makeValue(adds ? entries + index : 0, length), adds };
    strictEqual(await (await client.start('check', input, { tenant })).result(), !adds && entries > 0);
    times.push(performance.now() - began);
    const { user, system } = process.cpuUsage(used);
    cpu.push((user + system) / 1000);
  }
  const bytes = (measureFolder(client.artifacts.folder) - before) / tasks;
  const median = (values) => values.sort((a, b) => a - b)[Math.floor(tasks / 2)];
  return { ms: median(times), cpuMs: median(cpu), bytes };
}

async function run({ quick }) {
  const cases = await withStack(defineTeam({ agents: [clerk], tasks: [check] }), async ({ client }) => {
    // The first tasks of a process also pay for compiling its code.
    await measureTasks(client, { ...CASES[0], tenant: 'warm-up' }, false, quick ? 1 : 40);
    const measured = [];
    for (const one of CASES) {
      await fill(client, one);
      const first = await measureTasks(client, one, false, 1);
      const reads = await measureTasks(client, one, false, quick ? 3 : 15);
      // One in 64 saves stores a snapshot.
      const writes = await measureTasks(client, one, true, quick ? 3 : 64);
      const { size } = await client.knowledge.tenant(one.tenant).read();
      measured.push({ ...one, size: size.bytes, first, reads, writes });
    }
    return measured;
  });
  const format = ({ ms, cpuMs, bytes }) => [ms.toFixed(0), cpuMs.toFixed(0), (bytes / 1024).toFixed(1)];
  printTable([
    [
      'entries',
      'MiB',
      'first read ms',
      'read ms',
      'CPU ms',
      'KiB stored',
      'read and save ms',
      'CPU ms',
      'KiB stored',
    ],
    ...cases.map(({ entries, length, size, first, reads, writes }) => [
      entries === 0 ? 'none' : `${entries} of ${length} characters`,
      (size / 1024 / 1024).toFixed(1),
      first.ms.toFixed(0),
      ...format(reads),
      ...format(writes),
    ]),
  ]);
  return { cases };
}

module.exports = { run };
