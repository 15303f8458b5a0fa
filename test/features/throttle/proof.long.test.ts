// Three worker processes call an outside server through one throttle. The server's log decides.
import { join } from 'node:path';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { type CliProcess, ROOT, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { type AgentCall, mostAtOnce } from '../../support/http-agent';
import { HttpAgentProcess } from '../../support/http-agent-process';
import { rounds } from '../../support/size';

const PATIENCE = 600_000;

let stage: CliStage;
let crm: HttpAgentProcess;
let client: CadreClient;
let workers: CliProcess[];
beforeEach(async () => {
  [stage, crm] = await Promise.all([CliStage.start(), HttpAgentProcess.start()]);
  client = await stage.client();
  workers = await Promise.all([startWorker(), startWorker(), startWorker()]);
}, PATIENCE);
afterEach(async () => {
  for (const worker of workers) worker.kill('SIGKILL');
  await crm.close();
  await stage.close();
});

async function startWorker(): Promise<CliProcess> {
  const path = (...parts: string[]): string => JSON.stringify(join(ROOT, ...parts));
  const source = `
const { NativeConnection } = require(${path('node_modules', '@temporalio', 'worker')});
const { z } = require(${path('node_modules', 'zod')});
const { defineAgent, defineTask } = require(${path('dist', 'index.js')});
const { CadreWorker } = require(${path('dist', 'workers', 'index.js')});
const { FileArtifactStore } = require(${path('dist', 'storage', 'artifact-store.js')});
require(${path('dist', 'workers', 'runtime.js')}).installRuntime('ERROR');
const crm = defineAgent({
  name: 'crm',
  description: 'Calls the CRM',
  input: z.unknown(),
  output: z.string(),
  throttle: { key: 'crm', atOnce: 3, perSecond: 5 },
  policy: { startToClose: '5 minutes' },
  async act(_input, { signal, task }) {
    const headers = { 'x-task': task, 'x-worker': String(process.pid), 'x-started': String(Date.now()) };
    return (await fetch(${JSON.stringify(crm.url)}, { signal, headers })).text();
  },
});
const sync = defineTask({ name: 'sync', description: 'Syncs', input: z.unknown(), run: (input, { call }) => call(crm, input) });
void (async () => {
  // The first use of fetch loads its code.
  await fetch('data:,');
  const connection = await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS });
  const artifacts = new FileArtifactStore(${JSON.stringify(stage.artifacts)});
  const worker = await CadreWorker.create({ connection, artifacts, agents: [crm], tasks: [sync] });
  console.log('worker ready');
  await worker.run();
})();`;
  const worker = stage.spawn(process.execPath, ['-e', source]);
  await until(() => worker.stdout.includes('worker ready'), PATIENCE);
  return worker;
}

async function runTasks(count: number): Promise<void> {
  await Promise.all(
    Array.from({ length: count }, async (_, n) => (await client.start('sync', { n })).result()),
  );
}

async function runRows(count: number): Promise<void> {
  const rows = Array.from({ length: count }, (_, n) => ({ n }));
  const batch = await client.batch({ id: `rows-${count}`, task: 'sync', rows });
  for await (const result of batch) expect(result.kind).toBe('completed');
}

const isInFlight = ({ endedAt }: AgentCall): boolean => endedAt === undefined;

/** Waits until the server's log meets a condition. */
function untilCalls(holds: (calls: AgentCall[]) => boolean): Promise<void> {
  return until(async () => holds(await crm.readCalls()), PATIENCE);
}

/** Sends `signal` to a worker that is in a call. */
async function interrupt(signal: NodeJS.Signals, among: CliProcess[]): Promise<CliProcess> {
  let found: CliProcess | undefined;
  await untilCalls((calls) => {
    found = among.find(({ pid }) => calls.some((call) => call.worker === pid && isInFlight(call)));
    return found !== undefined;
  });
  found?.kill(signal);
  return found as CliProcess;
}

/** Prints the figures of `calls`, and returns true if they keep both limits. */
function keepLimits(what: string, calls: readonly AgentCall[]): boolean {
  const times = calls.map(({ at, startedAt = at }) => startedAt).sort((a, b) => a - b);
  const perSecond = Math.max(
    ...times.map((from) => times.filter((at) => at >= from && at < from + 1000).length),
  );
  // Whole groups of five, so that the first burst does not raise the rate.
  const counted = 5 * Math.floor((times.length - 1) / 5);
  const rate = (1000 * counted) / ((times[counted] ?? 0) - (times[0] ?? 0));
  process.stderr.write(
    `${what}: ${calls.length} calls, at most ${mostAtOnce(calls)} at once and ${perSecond} in a second, ${Math.round(20 * rate)} % of the rate\n`,
  );
  return mostAtOnce(calls) <= 3 && perSecond <= 5;
}

test(
  'short calls keep the limits',
  async () => {
    await crm.becomes({ kind: 'ok', latency: 20 });
    const count = rounds(20, 100);
    await runTasks(count);
    expect(keepLimits('tasks', await crm.readCalls())).toBe(true);
    await runRows(count);
    const calls = await crm.readCalls();
    expect(keepLimits('rows', calls.slice(count))).toBe(true);
    expect(calls).toHaveLength(2 * count);
    expect(keepLimits('both', calls)).toBe(true);
  },
  PATIENCE,
);

test(
  'tasks and rows keep the limits through a kill and a freeze',
  async () => {
    await crm.becomes({ kind: 'ok', latency: 200 });
    const count = rounds(24, 60);
    const done = Promise.all([runTasks(count), runRows(count)]);
    await untilCalls(({ length }) => length >= count / 4);
    const killed = await interrupt('SIGKILL', workers);
    await untilCalls(({ length }) => length >= 0.6 * count);
    const frozen = await interrupt(
      'SIGSTOP',
      workers.filter((one) => one !== killed),
    );
    const frozenAt = Date.now();
    await untilCalls(({ length }) => length >= 1.5 * count);
    frozen.kill('SIGCONT');
    await done;
    const calls = await crm.readCalls();
    expect(
      keepLimits(
        'faults',
        calls.filter(({ worker, at }) => worker !== frozen.pid || at < frozenAt),
      ),
    ).toBe(true);
  },
  PATIENCE,
);

test(
  'calls of 90 s keep their permits, and those of a killed and a frozen worker return',
  async () => {
    await crm.becomes({ kind: 'ok', latency: 90_000 });
    const done = runTasks(6);
    await untilCalls((calls) => calls.filter(isInFlight).length === 3);
    const killed = await interrupt('SIGKILL', workers);
    await untilCalls((calls) => calls.length > 3 && calls.filter(isInFlight).length === 3);
    const frozen = await interrupt(
      'SIGSTOP',
      workers.filter((one) => one !== killed),
    );
    const others = (calls: AgentCall[]): AgentCall[] => calls.filter(({ worker }) => worker !== frozen.pid);
    await untilCalls((calls) => others(calls).filter(isInFlight).length === 3);
    await crm.becomes({ kind: 'ok' });
    await untilCalls((calls) =>
      others(calls).some(({ met, at, endedAt = at }) => met === 'ok' && endedAt - at > 89_000),
    );
    frozen.kill('SIGCONT');
    await done;
    expect(keepLimits('long calls', others(await crm.readCalls()))).toBe(true);
  },
  PATIENCE,
);
