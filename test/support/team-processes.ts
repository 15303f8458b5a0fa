import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { CadreClient } from '../../src/assembly/cadre-client';
import type { TaskHandle } from '../../src/assembly/task-handle';
import type { CadreWorkerOptions } from '../../src/workers/worker-options';
import { readLeader } from '../../src/client/election/leader';
import { type ElectionState, IDLE_TIME, type PastTerm, isAsleep } from '../../src/core/election/election';
import type { LoggedTaskEvent } from '../../src/core/event-log/projection';
import { omitUndefined } from '../../src/core/values/omit-undefined';
import { type CliProcess, jsonLines, until } from './cli';
import { CliStage } from './cli-stage';
import type { DevServer } from './dev-server';
import { LOOK_INTERVAL, type LoggedTerm, electionState, stands, termsOf } from './election-log';
import { type TeamSettings, teamSource, workerSource } from './team-source';

/** Line of the ledger that the team's agents write outside Temporal. */
export interface Act {
  readonly what: 'began' | 'waits' | 'ended' | 'aborted';
  readonly agent: string;
  readonly task: string;
  readonly step: string;
  readonly key: string;
  readonly attempt: number;
  readonly term: number;
  readonly pid: number;
  /** Time on the clock of the process, in ms since 1970. */
  readonly at: number;
}

/** A real server, and worker processes of one team that tests kill, pause and disconnect. */
export class TeamProcesses {
  readonly config: string;
  private readonly ledger: string;
  private readonly workers = new Map<number, CliProcess>();

  private constructor(
    readonly cli: CliStage,
    private readonly settings: TeamSettings,
  ) {
    const { folder } = cli;
    this.ledger = join(folder.path, 'ledger.jsonl');
    appendFileSync(this.ledger, '');
    this.config = folder.write('cadre.config.js', teamSource(folder.path, this.ledger, settings));
  }

  static async start(settings: TeamSettings = {}): Promise<TeamProcesses> {
    return new TeamProcesses(await CliStage.start({ onDisk: true }), settings);
  }

  close(): Promise<void> {
    return this.cli.close();
  }

  get server(): DevServer {
    return this.cli.server;
  }

  /** Kills all workers with SIGKILL, including paused ones. */
  async stopWorkers(): Promise<void> {
    await this.cli.stop();
    this.workers.clear();
  }

  /** Kills the server with SIGKILL and starts it again, with the same port and file. */
  async restartServer(): Promise<void> {
    this.server.kill();
    await this.cli.startServerAgain();
  }

  /** Starts `cadre worker`, and waits until it is ready. `address`: the server, or a proxy in front of it. */
  async worker(cadre: string, address = this.server.address): Promise<CliProcess> {
    const command = ['worker', '--config', this.config, '--cadre', cadre];
    return this.ready(this.cli.start(command, { TEMPORAL_ADDRESS: address }));
  }

  /**
   * Starts a worker process with options for which `cadre worker` has no flag, and waits until it is ready.
   */
  async workerOf(
    options: Pick<CadreWorkerOptions, 'cadre' | 'identity' | 'roles' | 'leadership' | 'lease' | 'term'> & {
      onTerm?: true;
    },
    address = this.server.address,
  ): Promise<CliProcess> {
    const program = this.cli.folder.write('worker.js', workerSource(this.config, this.cli.artifacts));
    return this.ready(
      this.cli.spawn(process.execPath, [program, JSON.stringify(options)], { TEMPORAL_ADDRESS: address }),
    );
  }

  private async ready(started: CliProcess): Promise<CliProcess> {
    await started.says(/worker ready/);
    this.workers.set(started.pid, started);
    return started;
  }

  /** Returns a client of `cadre`, which stays open until {@link close}. */
  client(cadre: string): Promise<CadreClient> {
    const { encryptionKeys } = this.settings;
    return this.cli.client(cadre, omitUndefined({ encryptionKeys }));
  }

  /** Starts a task that the agent `planner` plans. */
  async task(cadre: string, id: string, goal = 'a goal'): Promise<TaskHandle> {
    return (await this.client(cadre)).start({ goal }, { id });
  }

  /** Starts a task that needs no leader agent. */
  async definedTask(cadre: string, id: string): Promise<TaskHandle<unknown>> {
    return (await this.client(cadre)).start('fence', id, { id });
  }

  /** Runs a task that needs no leader agent. Returns the term that its step got. */
  async readStepTerm(cadre: string, id: string): Promise<number | undefined> {
    await (await this.definedTask(cadre, id)).result();
    return this.acts('echo', id).at(-1)?.term;
  }

  /** Makes `agent` wait in the task `id` until {@link release}. */
  hold(agent: string, id: string): void {
    this.cli.folder.write(`hold-${agent}-${id}`, '');
  }

  release(agent: string, id: string): void {
    this.cli.folder.removeFile(`hold-${agent}-${id}`);
  }

  async terms(cadre: string): Promise<LoggedTerm[]> {
    return termsOf((await this.client(cadre)).temporal, cadre);
  }

  async election(cadre: string): Promise<ElectionState | undefined> {
    return electionState((await this.client(cadre)).temporal, cadre);
  }

  /** Waits for a leader in a term higher than `after`. */
  async leader(cadre: string, after = 0): Promise<{ term: number; worker: CliProcess }> {
    let found: { term: number; worker: CliProcess } | undefined;
    await until(async () => {
      const state = await this.election(cadre);
      const pid = Number(state?.leader?.identity.split('@')[0]);
      const worker = this.workers.get(pid);
      if (state !== undefined && worker !== undefined && state.term > after)
        found = { term: state.term, worker };
      return found !== undefined || delay(LOOK_INTERVAL, false);
    });
    if (found === undefined) throw new Error('Nobody leads');
    return found;
  }

  /** Waits until the election sleeps after a term higher than `after`. Returns that term. */
  async sleeps(cadre: string, after = 0): Promise<PastTerm> {
    const { temporal } = await this.client(cadre);
    let last: PastTerm | undefined;
    await until(
      async () => {
        const report = await readLeader(temporal, cadre);
        if (report.status === 'none' && isAsleep(report) && report.term > after) [last] = report.past;
        return last !== undefined || delay(LOOK_INTERVAL, false);
      },
      2 * IDLE_TIME + 30_000,
    );
    if (last === undefined) throw new Error('The election does not sleep');
    return last;
  }

  /** Waits until the process has asked for a term after `since` (ms since 1970). Default: at any time. */
  async stands(cadre: string, { pid }: CliProcess, since = 0): Promise<void> {
    await stands((await this.client(cadre)).temporal, cadre, `${pid}@`, since);
  }

  /** Returns the ledger entries of `agent` in the task `id`, in order. */
  acts(agent: string, id: string): Act[] {
    return this.allActs().filter((act) => act.agent === agent && act.task === id);
  }

  allActs(): Act[] {
    return jsonLines<Act>(readFileSync(this.ledger, 'utf8'));
  }

  /** Waits until `agent` is held in the task `id` for the `times`th time. Returns that ledger entry. */
  async waits(agent: string, id: string, times = 1): Promise<Act> {
    const waiting = (): Act | undefined =>
      this.acts(agent, id).filter(({ what }) => what === 'waits')[times - 1];
    await until(() => waiting() !== undefined);
    const act = waiting();
    if (act === undefined) throw new Error(`${agent} does not wait`);
    return act;
  }
}

/** Returns the whole log of the task so far. */
export async function logOf(task: TaskHandle<unknown>): Promise<LoggedTaskEvent[]> {
  const events: LoggedTaskEvent[] = [];
  for await (const event of task.events()) events.push(event);
  return events;
}
