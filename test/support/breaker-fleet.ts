import { join } from 'node:path';
import type { BreakerPolicy } from '../../src/activities/breaker/policy';
import type { AgentPolicy } from '../../src/activities/definition/agent-policy';
import type { CadreClient } from '../../src/assembly/cadre-client';
import type { TaskHandle } from '../../src/assembly/task-handle';
import type { BreakerState } from '../../src/core/breaker/breaker';
import type { Role } from '../../src/core/team/roles';
import { type CliProcess, ROOT, jsonLines } from './cli';
import { CliStage } from './cli-stage';
import { HttpAgent } from './http-agent';

/** Log entry of a worker process about one report to the shared breaker. Times are in ms since 1970. */
export interface Exchange {
  readonly worker: number;
  /** Key of the breaker. */
  readonly key: string;
  readonly at: number;
  /** Number of calls that asked for admission. */
  readonly wanted: number;
  /** Absent if there was no answer in time. The worker then decided alone. */
  readonly kind?: BreakerState['phase']['kind'];
  /** Ids of the permits that the worker received. */
  readonly permits: readonly string[];
}

/** Policy of an agent. The key of its breaker is the agent's name. */
export type GuardedPolicy = Omit<AgentPolicy, 'breaker'> & {
  readonly breaker: Omit<BreakerPolicy, 'key' | 'classify'>;
};

export interface TeamOptions<Agent extends string> {
  readonly agents: Readonly<Record<Agent, GuardedPolicy>>;
  /** Number of agents that run at the same time in a process. With `pools`, the number per agent. */
  readonly concurrency: number;
  /** Gives each agent its own pool, so that agents do not wait for each other. Default false. */
  readonly pools?: boolean;
  /**
   * Factor by which workers wait longer for the shared breaker. On a busy machine, a worker then still
   * decides alone only if there is no answer. Default 1.
   */
  readonly patience?: number;
}

/** A real server, and teams of worker processes. Each agent calls its own HTTP service through a breaker. */
export class BreakerFleet {
  private readonly teams: { close(): Promise<void> }[] = [];

  private constructor(private readonly stage: CliStage) {}

  static async start(options: { onDisk?: boolean } = {}): Promise<BreakerFleet> {
    return new BreakerFleet(await CliStage.start(options));
  }

  /** Kills the server with SIGKILL, and starts it again with the same port and database file. */
  async restartServer(): Promise<void> {
    this.stage.server.kill();
    await this.stage.startServerAgain();
  }

  /** Returns a team without any worker process. */
  async team<Agent extends string>(cadre: string, options: TeamOptions<Agent>): Promise<BreakerTeam<Agent>> {
    const http: Partial<Record<Agent, HttpAgent>> = {};
    for (const name of Object.keys(options.agents) as Agent[]) http[name] = await HttpAgent.start();
    const team = new BreakerTeam(
      this.stage,
      cadre,
      http as Record<Agent, HttpAgent>,
      await this.stage.client(cadre),
      options,
    );
    this.teams.push(team);
    return team;
  }

  async close(): Promise<void> {
    for (const team of this.teams) await team.close();
    await this.stage.close();
  }
}

export class BreakerTeam<Agent extends string> {
  private readonly processes: CliProcess[] = [];

  constructor(
    private readonly stage: CliStage,
    readonly cadre: string,
    readonly http: Readonly<Record<Agent, HttpAgent>>,
    readonly client: CadreClient,
    private readonly options: TeamOptions<Agent>,
  ) {}

  /** Starts worker processes with `roles`, and waits until they are ready. */
  async workers(count: number, ...roles: Role[]): Promise<CliProcess[]> {
    const program = this.stage.folder.write('breaker-worker.js', workerSource(this.stage.artifacts));
    const { agents, concurrency, pools = false, patience = 1 } = this.options;
    const urls = Object.fromEntries(
      Object.entries<HttpAgent>(this.http).map(([name, { url }]) => [name, url]),
    );
    const options = JSON.stringify({
      agents,
      urls,
      pools,
      patience,
      worker: { cadre: this.cadre, roles, concurrency },
    });
    const started = Array.from({ length: count }, () =>
      this.stage.spawn(process.execPath, [program, options]),
    );
    await Promise.all(started.map((one) => one.says(/worker ready/)));
    this.processes.push(...started);
    return started;
  }

  /** Kills its processes with SIGKILL, so that they do not use the CPU during other tests. */
  async stop(): Promise<void> {
    for (const one of this.processes) one.kill('SIGKILL');
    await Promise.all(this.processes.map(({ ended }) => ended));
  }

  async close(): Promise<void> {
    await this.stop();
    for (const http of Object.values<HttpAgent>(this.http)) await http.close();
  }

  /** Starts `count` sagas at the same time, each with one step of `agent`. */
  start(agent: Agent, count: number): Promise<TaskHandle[]> {
    const steps = [{ id: 'one', agent, instruction: 'call' }];
    return Promise.all(
      Array.from({ length: count }, () => this.client.startSaga({ name: `call ${agent}`, steps })),
    );
  }

  /** Returns the workers' log of reports to the breaker of `agent`, in order. */
  exchanges(agent: Agent): Exchange[] {
    return this.processes
      .flatMap(({ pid, stdout }) => {
        const lines = stdout.slice(0, stdout.lastIndexOf('\n') + 1).replace('worker ready\n', '');
        return jsonLines<Omit<Exchange, 'worker'>>(lines).map((line) => ({ ...line, worker: pid }));
      })
      .filter(({ key }) => key === agent)
      .sort((a, b) => a.at - b.at);
  }

  /**
   * Returns how often the breaker of `agent` did not answer in time while calls waited. `since`: start in ms
   * since 1970.
   */
  unanswered(agent: Agent, since = 0): number {
    return this.alone(agent).filter(({ at }) => at >= since).length;
  }

  /**
   * Returns the number of calls of a worker that waited for an answer that did not come in time, between two
   * times in ms since 1970.
   */
  letAlone(agent: Agent, worker: number, from: number, to: number): number {
    return this.alone(agent)
      .filter((one) => one.worker === worker && one.at >= from && one.at <= to)
      .reduce((sum, { wanted }) => sum + wanted, 0);
  }

  private alone(agent: Agent): Exchange[] {
    return this.exchanges(agent).filter(({ kind, wanted }) => kind === undefined && wanted > 0);
  }
}

/**
 * Returns a program that runs a `CadreWorker`. Its agents call the addresses in its first argument. Like
 * clients of models, they throw an error with `status` and `headers` for a failed response. The program
 * writes a line for each report to the shared breaker.
 */
function workerSource(artifacts: string): string {
  const dist = (...path: string[]): string => JSON.stringify(join(ROOT, 'dist', ...path));
  return `
const { NativeConnection } = require(${JSON.stringify(join(ROOT, 'node_modules', '@temporalio', 'worker'))});
const { defineAgent } = require(${dist('index.js')});
const { TemporalBreakers } = require(${dist('client', 'breaker', 'breakers.js')});
const { CadreWorker } = require(${dist('workers', 'index.js')});
const { FileArtifactStore } = require(${dist('storage', 'artifact-store.js')});
const { installRuntime } = require(${dist('workers', 'runtime.js')});
const { agents, urls, pools, patience, worker: options } = JSON.parse(process.argv[2]);
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };

const { report, update } = TemporalBreakers.prototype;
TemporalBreakers.prototype.update = function (name, key, message, deadline) {
  return update.call(this, name, key, message, Date.now() + patience * (deadline - Date.now()));
};
TemporalBreakers.prototype.report = async function (key, told) {
  const { wanted } = told;
  const write = (line) => console.log(JSON.stringify({ key, at: Date.now(), wanted, ...line }));
  try {
    const reply = await report.call(this, key, told);
    write({ kind: reply.view.kind, permits: reply.permits });
    return reply;
  } catch (error) {
    write({ permits: [] });
    throw error;
  }
};

const caller = (name, policy) => defineAgent({
  name,
  description: 'calls a provider',
  input: anything,
  output: anything,
  policy,
  ...(pools ? { pool: name } : {}),
  async act(_input, { signal, idempotencyKey, task, attempt }) {
    const response = await fetch(urls[name], {
      method: 'POST',
      signal,
      headers: {
        'idempotency-key': idempotencyKey,
        'x-task': task,
        'x-worker': String(process.pid),
        'x-attempt': String(attempt),
      },
    });
    const text = await response.text();
    if (response.ok) return text;
    const { status, headers } = response;
    throw Object.assign(new Error(\`HTTP \${status}: \${text}\`), { status, headers: Object.fromEntries(headers) });
  },
});

void (async () => {
  installRuntime('ERROR');
  const connection = await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS });
  const artifacts = new FileArtifactStore(${JSON.stringify(artifacts)});
  const callers = Object.entries(agents).map(([name, policy]) => caller(name, policy));
  const worker = await CadreWorker.create({ connection, artifacts, agents: callers, ...options });
  process.once('SIGTERM', () => worker.shutdown());
  console.log('worker ready');
  await worker.run();
  await connection.close();
})();
`;
}
