import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { temporal } from '@temporalio/proto';
import type { KnowledgeCheck } from '../../src/client/crdt/knowledge-check';
import { TemporalReplicas } from '../../src/client/crdt/temporal-replicas';
import { CadreClient } from '../../src/assembly/cadre-client';
import { connect } from '../../src/client/connection/connection';
import { isNotFound } from '../../src/client/connection/grpc-status';
import { PRESENT_RUN, readFacts } from '../../src/client/event-log/history-reader';
import { type Remember, MESSAGE_VERSION } from '../../src/core/crdt/replicas/replica-messages';
import { AgentProjection } from '../../src/core/crdt/replicas/replica-projection';
import { type AgentReport, agentReport } from '../../src/core/crdt/replicas/replica-report';
import { type Member, membersOf } from '../../src/core/crdt/replicas/members';
import { decodeKnowledge } from '../../src/core/crdt/knowledge-json';
import type { Dot } from '../../src/core/crdt/causal-context';
import type { Place } from '../../src/core/crdt/knowledge';
import type { Operation } from '../../src/core/crdt/replica';
import { dotOf } from '../../src/core/crdt/sibling';
import type { HistoryFact } from '../../src/core/event-log/history-facts';
import { GOSSIP_SIGNAL, agentId } from '../../src/core/naming/names';
import type { Role } from '../../src/core/team/roles';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import type { ServerArguments } from '../../src/workers/local-server';
import { gossipSignal, rememberSignal } from '../../src/workflows/messages';
import { Cli, type CliProcess, ROOT, until } from './cli';
import { type DevServer, startDevServer } from './dev-server';
import { TemporaryFolder } from './temporary-folder';

/** Agent of the worker processes. It applies the `operations` in the step's input to its knowledge. */
export interface RemoteAgent {
  readonly name: string;
  /** Default 1. */
  readonly replicas?: number;
}

/** `settings`: dynamic configuration of the server. `databaseFile`: default is a database in memory. */
export interface AgentReplicasOptions extends Pick<ServerArguments, 'settings' | 'databaseFile'> {
  readonly agents: readonly RemoteAgent[];
}

/** Maximum time to wait for a condition, in ms. */
const PATIENCE = 60_000;
/**
 * Pause between two comparisons of all replicas in ms. Each comparison reads their histories, and replicas
 * exchange updates once per second.
 */
const COMPARING_INTERVAL = 150;
/** Pause in ms before a replica that has unhandled messages is read again. */
const SETTLING_INTERVAL = 50;

/** Types of events that start something, and of those that end it. */
const BEGINNINGS =
  /^EVENT_TYPE_(WORKFLOW_TASK_SCHEDULED|TIMER_STARTED|ACTIVITY_TASK_SCHEDULED|SIGNAL_EXTERNAL_WORKFLOW_EXECUTION_INITIATED)$/;
const ENDINGS =
  /^EVENT_TYPE_((WORKFLOW|ACTIVITY)_TASK_(COMPLETED|FAILED|TIMED_OUT|CANCELED)|TIMER_(FIRED|CANCELED)|EXTERNAL_WORKFLOW_EXECUTION_SIGNALED|SIGNAL_EXTERNAL_WORKFLOW_EXECUTION_FAILED)$/;

/**
 * A real server, worker processes that run a team's agents and their workflows, and clients that send them
 * messages.
 */
export class AgentReplicas {
  private constructor(
    readonly server: DevServer,
    readonly client: CadreClient,
    /** Client for single replicas. */
    readonly replicas: TemporalReplicas,
    private readonly cli: Cli,
    private readonly agents: readonly RemoteAgent[],
    private readonly ownsServer: boolean,
  ) {}

  static async start({ agents, ...options }: AgentReplicasOptions): Promise<AgentReplicas> {
    const server = await startDevServer(options);
    return AgentReplicas.open(server, { agents, ownsServer: true });
  }

  /** Starts another team on the same server. Close it first. */
  anotherCadre(cadre: string, agents: readonly RemoteAgent[]): Promise<AgentReplicas> {
    return AgentReplicas.open(this.server, { agents, cadre, ownsServer: false });
  }

  private static async open(
    server: DevServer,
    { agents, cadre, ownsServer }: { agents: readonly RemoteAgent[]; cadre?: string; ownsServer: boolean },
  ): Promise<AgentReplicas> {
    const folder = new TemporaryFolder();
    const { address, namespace } = server;
    const artifacts = new FileArtifactStore(join(folder.path, 'artifacts'));
    const client = new CadreClient(await connect({ address, namespace, configured: true }), {
      artifacts,
      ...(cadre === undefined ? {} : { cadre }),
    });
    const members = membersOf(agents.map(({ name, replicas = 1 }) => ({ name, replicas })));
    const replicas = new TemporalReplicas(client.temporal, client.cadre, members);
    return new AgentReplicas(server, client, replicas, Cli.at(server, folder), agents, ownsServer);
  }

  /** Kills the processes with SIGKILL, then stops the client and the server. Call it in `afterAll`. */
  async close(): Promise<void> {
    await this.cli.stop();
    await this.client.close();
    if (this.ownsServer) await this.server.stop();
    this.cli.folder.remove();
  }

  /**
   * Starts a worker process with `roles` and waits until it is ready. `agents`: the agents of this worker.
   * Default: all.
   */
  async worker(
    roles: readonly Role[],
    agents: readonly string[] = this.agents.map(({ name }) => name),
  ): Promise<CliProcess> {
    const known = this.agents.filter(({ name }) => agents.includes(name));
    const program = this.cli.folder.write('agents-worker.js', workerSource(this.cli.folder.path));
    const started = this.cli.spawn(process.execPath, [
      program,
      JSON.stringify({ agents: known, roles, cadre: this.client.cadre }),
    ]);
    await started.says(/worker ready/);
    return started;
  }

  /** Returns another client of the same team, to send load from several clients. The caller closes it. */
  async anotherClient(): Promise<{ replicas: TemporalReplicas; close: () => Promise<void> }> {
    const { address, namespace } = this.server;
    const client = await connect({ address, namespace, configured: true });
    return {
      replicas: new TemporalReplicas(client, this.client.cadre),
      close: () => client.connection.close(),
    };
  }

  /** Sends any value as a message to `member`, which must exist. */
  async signal(member: Member, kind: 'remember' | 'gossip', message: unknown): Promise<void> {
    const { name } = kind === 'remember' ? rememberSignal : gossipSignal;
    await this.client.temporal.workflow.getHandle(this.idOf(member)).signal(name, message);
  }

  idOf(member: Member): string {
    return agentId(this.client.cadre, member);
  }

  /** Returns the report of `member` when it has handled all messages. Throws if `member` does not exist. */
  async report(member: Member): Promise<AgentReport> {
    let found: AgentReport | undefined;
    await until(async () => {
      found = await this.settledReport(member);
      if (found === undefined) await delay(SETTLING_INTERVAL);
      return found !== undefined;
    }, PATIENCE);
    return found as AgentReport;
  }

  /** Returns undefined if `member` does not exist or has unhandled messages. */
  private async settledReport(member: Member): Promise<AgentReport | undefined> {
    const projection = new AgentProjection();
    const run = { firstRunId: PRESENT_RUN };
    try {
      const facts = readFacts(this.client.temporal, this.idOf(member), run);
      for await (const fact of facts) projection.next(fact);
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
    const { state, isBusy, hasEnded, isSearching: searching, historyLength } = projection;
    return state === undefined || isBusy || hasEnded
      ? undefined
      : agentReport(state, { searching, historyLength });
  }

  /**
   * Waits until all `members` are idle: no timer, workflow task or message is under way. They stay idle until
   * they receive another message.
   */
  async silent(members: readonly Member[]): Promise<void> {
    const looks = async (): Promise<string> => {
      const all = await Promise.all(members.map((member) => this.eventsUnderWay(member)));
      return all.some(({ open }) => open > 0) ? '' : JSON.stringify(all);
    };
    await until(async () => {
      const before = await looks();
      // If none has changed during a whole pass, all were idle at the same time.
      if (before !== '' && before === (await looks())) return true;
      await delay(COMPARING_INTERVAL);
      return false;
    }, PATIENCE);
  }

  private async eventsUnderWay(member: Member): Promise<{ runId: string; length: number; open: number }> {
    const handle = this.client.temporal.workflow.getHandle(this.idOf(member));
    const { runId } = await handle.describe();
    const { events } = await this.client.temporal.workflow.getHandle(this.idOf(member), runId).fetchHistory();
    const types = (events ?? []).map(({ eventType }) => temporal.api.enums.v1.EventType[eventType ?? 0]);
    const count = (pattern: RegExp): number => types.filter((type) => pattern.test(type ?? '')).length;
    return { runId, length: types.length, open: count(BEGINNINGS) - count(ENDINGS) };
  }

  /** Returns the dots of `member` at this place, by key. An operation that removes a key needs them. */
  async dotsOf(member: Member, { type, name }: Place): Promise<ReadonlyMap<string, readonly Dot[]>> {
    const part = await this.replicas.part(member);
    const entries = decodeKnowledge(part?.delta, 'the knowledge').crdts.get(type)?.get(name);
    return new Map([...(entries ?? [])].map(([key, siblings]) => [key, siblings.map(dotOf)]));
  }

  /** Waits until `count` replicas agree. Resolves to the time that this took, in ms. */
  async converged(count: number, patience = PATIENCE): Promise<number> {
    const began = Date.now();
    let check: KnowledgeCheck | undefined;
    const agree = async (): Promise<boolean> => {
      const looked = Date.now();
      check = await this.client.knowledge.check().catch(() => undefined);
      if (check?.agree && check.replicas.length === count) return true;
      // Large replicas take long to read, and the worker needs the CPU.
      await delay(Math.max(COMPARING_INTERVAL, Date.now() - looked));
      return false;
    };
    await until(agree, patience).catch(() => {
      throw new Error(`${count} replicas do not agree within ${patience} ms: ${JSON.stringify(check)}`);
    });
    return Date.now() - began;
  }

  /** Returns all facts of a replica's history, over all its runs. */
  async factsOf(member: Member): Promise<HistoryFact[]> {
    const facts: HistoryFact[] = [];
    for await (const fact of readFacts(this.client.temporal, this.idOf(member))) facts.push(fact);
    return facts;
  }

  /** Returns the number of events in each run of `member`, first run first. */
  async eventsPerRun(member: Member): Promise<number[]> {
    const lengths: number[] = [];
    for (const runId of runsOf(await this.factsOf(member))) {
      const { historyLength } = await this.client.temporal.workflow
        .getHandle(this.idOf(member), runId)
        .describe();
      lengths.push(historyLength);
    }
    return lengths;
  }

  /**
   * Returns the causes of failed workflow tasks of `member` over all its runs. Leaves out failures because of
   * signals that arrived during the task.
   */
  async failedWorkflowTasks(member: Member): Promise<string[]> {
    const failures = await this.workflowTaskFailures(member);
    return (
      failures
        // Either the run could not end yet, or the server had buffered too many signals.
        .filter(({ cause }) => cause !== CAUSE.UNHANDLED_COMMAND && cause !== CAUSE.FORCE_CLOSE_COMMAND)
        .map(({ cause, message }) => `${cause}: ${message}`)
    );
  }

  /**
   * Returns the number of workflow tasks of `member` that the server ended because it had buffered too many
   * signals.
   */
  async overflows(member: Member): Promise<number> {
    const failures = await this.workflowTaskFailures(member);
    return failures.filter(({ cause }) => cause === CAUSE.FORCE_CLOSE_COMMAND).length;
  }

  private async workflowTaskFailures(
    member: Member,
  ): Promise<{ cause: string; message: string | undefined }[]> {
    const { WorkflowTaskFailedCause: Cause } = temporal.api.enums.v1;
    const failures: { cause: string; message: string | undefined }[] = [];
    for (const runId of runsOf(await this.factsOf(member))) {
      const { events } = await this.client.temporal.workflow
        .getHandle(this.idOf(member), runId)
        .fetchHistory();
      for (const { workflowTaskFailedEventAttributes: attributes } of events ?? []) {
        if (!attributes) continue;
        failures.push({
          cause: Cause[attributes.cause ?? 0] ?? '',
          message: attributes.failure?.message ?? undefined,
        });
      }
    }
    return failures;
  }
}

/** Causes of failed workflow tasks. */
const CAUSE = {
  UNHANDLED_COMMAND: 'WORKFLOW_TASK_FAILED_CAUSE_UNHANDLED_COMMAND',
  FORCE_CLOSE_COMMAND: 'WORKFLOW_TASK_FAILED_CAUSE_FORCE_CLOSE_COMMAND',
} as const;

/** Returns a message as a task sends it, with `operations`. `id` distinguishes it from other messages. */
export function rememberOf(
  id: string,
  operations: readonly Operation[],
  more: Partial<Remember> = {},
): Remember {
  return { version: MESSAGE_VERSION, id, task: id, decisions: [], operations, ...more };
}

/** Returns the run ids of one workflow, in order. */
export function runsOf(facts: readonly HistoryFact[]): string[] {
  return [...new Set(facts.map(({ runId }) => runId))];
}

/** Returns the number of received gossip messages, the maximum in any second, and the mean per second. */
export function gossipRate(facts: readonly HistoryFact[]): { total: number; most: number; mean: number } {
  const times = facts
    .filter((fact) => fact.kind === 'signalled' && fact.name === GOSSIP_SIGNAL)
    .map(({ time }) => time);
  let most = 0;
  for (let from = 0, to = 0; to < times.length; to += 1) {
    while ((times[to] as number) - (times[from] as number) >= 1000) from += 1;
    most = Math.max(most, to - from + 1);
  }
  const seconds = Math.max(1, ((times.at(-1) ?? 0) - (times[0] ?? 0)) / 1000);
  return { total: times.length, most, mean: times.length / seconds };
}

/** Returns a program that runs a `CadreWorker`. Its first argument has the agents and roles as JSON. */
function workerSource(folder: string): string {
  const dist = (...path: string[]): string => JSON.stringify(join(ROOT, 'dist', ...path));
  return `
const { NativeConnection } = require(${JSON.stringify(join(ROOT, 'node_modules', '@temporalio', 'worker'))});
const { defineAgent } = require(${dist('index.js')});
const { CadreWorker } = require(${dist('workers', 'index.js')});
const { FileArtifactStore } = require(${dist('storage', 'artifact-store.js')});
const { MemoryLedger } = require(${dist('storage', 'ledger', 'memory-ledger.js')});
const { installRuntime } = require(${dist('workers', 'runtime.js')});
const { agents, roles, cadre } = JSON.parse(process.argv[2]);
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const knowing = ({ name, replicas = 1 }) => defineAgent({
  name,
  description: 'the agent ' + name,
  input: anything,
  output: anything,
  memory: { replicas },
  policy: { retry: { maximumAttempts: 2, initialInterval: 50 } },
  async act({ additions = [], counted = 0, fails = 0 }, { knowledge, attempt, decide }) {
    for (const value of additions) knowledge.set('facts').add(value);
    if (counted > 0) knowledge.growOnlyCounter('sources').increment(counted);
    decide({ type: 'learnt', rationale: additions.length + ' facts' });
    if (attempt <= fails) throw new Error('attempt ' + attempt + ' fails');
    return { known: (await knowledge.set('facts').values()).length };
  },
});
void (async () => {
  installRuntime('ERROR');
  const connection = await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS });
  const artifacts = new FileArtifactStore(${JSON.stringify(join(folder, 'artifacts'))});
  const worker = await CadreWorker.create(
    { connection, artifacts, ledger: new MemoryLedger(), agents: agents.map(knowing), roles, cadre });
  process.once('SIGTERM', () => worker.shutdown());
  console.log('worker ready');
  await worker.run();
  await connection.close();
})();
`;
}
