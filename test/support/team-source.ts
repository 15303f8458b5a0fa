import { join } from 'node:path';
import { IDLE_TIME } from '../../src/core/election/election';
import { ROOT } from './cli';

export interface TeamSettings {
  /** Time in ms after which an election sleeps. Default: that of the product. */
  readonly idleTime?: number;
  /** In ms. Default: that of the product. */
  readonly lease?: number;
  readonly encryptionKeys?: string;
}

/**
 * Returns a configuration file for worker processes, with the leader's agents and a team. The agents write
 * their actions to `ledger`, and wait while `folder` has a file `hold-AGENT-TASK`.
 *
 * - `planner` plans the steps `s1`, `s2` and so on, one after the other. The goal contains their number
 *   (default 1). If the goal contains an address, it first adds `TERM` to the list of the fenced store there,
 *   even if its signal has aborted.
 * - `aggregator` returns the outputs unchanged.
 * - `echo` returns its input.
 * - `gate` is the agent that tests make wait.
 *
 * The task `fence` calls `echo`, and needs no leader agent.
 */
export function teamSource(folder: string, ledger: string, settings: TeamSettings): string {
  const { idleTime = IDLE_TIME, ...options } = settings;
  return `
const { appendFileSync, existsSync } = require('node:fs');
const { join } = require('node:path');
const { setTimeout: pause } = require('node:timers/promises');
const { defineAgent, defineTask, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
require(${JSON.stringify(join(ROOT, 'dist', 'core', 'election', 'election.js'))}).IDLE_TIME = ${idleTime};
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const write = (what, agent, { task, step, idempotencyKey, attempt, term }) =>
  appendFileSync(${JSON.stringify(ledger)}, JSON.stringify(
    { what, agent, task, step, key: idempotencyKey, attempt, term, pid: process.pid, at: Date.now() }) + '\\n');
const held = (agent, { task }) => existsSync(join(${JSON.stringify(folder)}, 'hold-' + agent + '-' + task));
const waitWhileHeld = async (agent, context, deaf) => {
  if (held(agent, context)) write('waits', agent, context);
  while (held(agent, context)) {
    if (context.signal.aborted && !deaf) {
      write('aborted', agent, context);
      throw context.signal.reason;
    }
    await pause(20);
  }
};
const make = (name, act, { deaf = () => false } = {}) =>
  defineAgent({
    name,
    description: 'the agent ' + name,
    input: anything,
    output: anything,
    policy: { heartbeatTimeout: '1s', retry: { initialInterval: '100ms', maximumAttempts: 20 } },
    async act(input, context) {
      write('began', name, context);
      const output = await act(input, context, () => waitWhileHeld(name, context, deaf(context)));
      write('ended', name, context);
      return output;
    },
  });
const addressIn = ({ goal }) => /http:\\S+/.exec(goal)?.[0];
const addTo = async (store, term, wait) => {
  const before = await (await fetch(store)).json();
  await wait();
  const body = JSON.stringify({ token: term, value: [...before, String(term)] });
  await fetch(store, { method: 'PUT', body });
};
const planner = async (_input, context, wait) => {
  const store = addressIn(context);
  if (store === undefined) await wait();
  else await addTo(store, context.term, wait);
  const count = Number(/\\b\\d+\\b/.exec(store === undefined ? context.goal : '')?.[0] ?? 1);
  const steps = Array.from({ length: count }, (_, index) => ({
    id: 's' + (index + 1),
    agent: 'echo',
    instruction: 'echo ' + (index + 1),
    input: index + 1,
    ...(index === 0 ? {} : { needs: ['s' + index] }),
  }));
  return { steps };
};
const afterWaiting = (value) => async (input, _context, wait) => {
  await wait();
  return value(input);
};
const echo = make('echo', (input) => input);
const fence = defineTask({
  name: 'fence',
  description: 'Calls one agent',
  input: anything,
  run: (input, { call }) => call(echo, input),
});
module.exports = defineTeam({
  ...${JSON.stringify(options)},
  tasks: [fence],
  agents: [
    make('planner', planner, { deaf: (context) => addressIn(context) !== undefined }),
    make('aggregator', afterWaiting(({ outputs }) => outputs)),
    echo,
    make('gate', afterWaiting(() => 'open')),
  ],
});
`;
}

/**
 * Returns a program that runs a `CadreWorker`, for options for which `cadre worker` has no flag. Its first
 * argument has the options as JSON. With `onTerm: true`, it prints each call of that hook. It stops on SIGTERM.
 */
export function workerSource(config: string, artifacts: string): string {
  return `
const { NativeConnection } = require(${JSON.stringify(join(ROOT, 'node_modules', '@temporalio', 'worker'))});
const { CadreWorker } = require(${JSON.stringify(join(ROOT, 'dist', 'workers', 'index.js'))});
const { FileArtifactStore } = require(${JSON.stringify(join(ROOT, 'dist', 'storage', 'artifact-store.js'))});
const { installRuntime } = require(${JSON.stringify(join(ROOT, 'dist', 'workers', 'runtime.js'))});
const { agents, tasks, lease, encryptionKeys } = require(${JSON.stringify(config)});
void (async () => {
  installRuntime('ERROR');
  const connection = await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS });
  const artifacts = new FileArtifactStore(${JSON.stringify(artifacts)});
  const options = JSON.parse(process.argv[2]);
  if (options.onTerm) options.onTerm = (term, leads) => console.log('onTerm', term, leads);
  const worker = await CadreWorker.create({ connection, artifacts, agents, tasks, lease, encryptionKeys, ...options });
  process.once('SIGTERM', () => worker.shutdown());
  console.log('worker ready');
  await worker.run();
  await connection.close();
})();
`;
}
