import { join } from 'node:path';
import { Client } from '@temporalio/client';
import { temporal as proto } from '@temporalio/proto';
import { NativeConnection } from '@temporalio/worker';
import { CadreClient, type CadreClientOptions } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import {
  type TeamRecord,
  changeTeamRecord,
  readTeamRecord,
  teamRecordId,
} from '../../../src/client/team-record/team-record';
import { describeQueue } from '../../../src/client/deployment/queue';
import { msToTs } from '../../../src/core/time/sdk-time';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { installRuntime } from '../../../src/workers/runtime';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { TemporaryFolder } from '../../support/temporary-folder';

/** A real server for the file, and a new team for each test. Create it outside of tests. */
export class RecordStage {
  readonly folder = TemporaryFolder.ofEachTest();
  server!: DevServer;
  temporal!: Client;
  cadre = '';
  private connection!: NativeConnection;
  private readonly workers = new Map<CadreWorker, Promise<void>>();

  constructor(serverOptions?: Parameters<typeof startDevServer>[0]) {
    let teams = 0;
    beforeAll(async () => {
      installRuntime('ERROR');
      this.server = await startDevServer(serverOptions);
      this.temporal = await connect({ address: this.server.address, namespace: 'default', configured: true });
      this.connection = await NativeConnection.connect({ address: this.server.address });
    });
    beforeEach(() => void (this.cadre = `team-${(teams += 1)}`));
    afterEach(() => this.stopWorkers());
    afterAll(async () => {
      await this.connection.close();
      await this.temporal.connection.close();
      await this.server.stop();
    });
  }

  store(name = 'first'): FileArtifactStore {
    return new FileArtifactStore(join(this.folder.path, name));
  }

  /** Starts a worker for the agents of the team. It runs no workflows, so it starts fast. */
  async startWorker(
    options: Partial<CadreWorkerOptions> = {},
    onWait?: (reason: string) => void,
  ): Promise<CadreWorker> {
    const worker = await CadreWorker.create({
      connection: this.connection,
      cadre: this.cadre,
      agents: [agent('clerk', () => 'done'), agent('painter', () => 'done', { pool: 'gpu' })],
      artifacts: this.store(),
      ledger: new MemoryLedger(),
      roles: ['agents'],
      shutdownGrace: 0,
      ...options,
    });
    if (onWait !== undefined) worker.onWait = onWait;
    const running = worker.run();
    running.catch(() => undefined);
    this.workers.set(worker, running);
    return worker;
  }

  /** Returns the result of the worker's `run`. */
  endOf(worker: CadreWorker): Promise<void> | undefined {
    return this.workers.get(worker);
  }

  async stopWorkers(): Promise<void> {
    for (const worker of this.workers.keys()) worker.shutdown();
    await Promise.allSettled(this.workers.values());
    this.workers.clear();
  }

  /** Returns a client that has not read the record yet, like one in a new process. */
  client(options: CadreClientOptions = {}): CadreClient {
    const temporal = new Client({
      connection: Object.create(this.temporal.connection) as Client['connection'],
    });
    return new CadreClient(temporal, { cadre: this.cadre, artifacts: this.store(), ...options });
  }

  record(): Promise<TeamRecord | undefined> {
    return readTeamRecord(this.temporal, this.cadre);
  }

  async deleteRecord(): Promise<void> {
    await this.temporal.schedule.getHandle(teamRecordId(this.cadre)).delete();
    await until(async () => (await this.record()) === undefined);
  }

  async waitForPoll({ identity }: Pick<CadreWorker, 'identity'>, queue = this.cadre): Promise<void> {
    await until(async () => {
      const { pollers } = await describeQueue(this.temporal, queue, 'activity');
      return pollers.some((poller) => poller.identity === identity);
    });
  }

  /**
   * Takes an activity of `queue` as the worker `identity`, for a workflow on `workflowQueue`. Returns a function that
   * completes the activity.
   */
  async beginActivity(
    identity: string,
    queue: string,
    workflowQueue = this.cadre,
  ): Promise<() => Promise<unknown>> {
    const { workflow, workflowService, options } = this.temporal;
    const { namespace } = options;
    const workflowId = `${this.cadre}-busy`;
    await workflow.start('busy', { workflowId, taskQueue: workflowQueue });
    const deadline = Date.now() + 60_000;
    const task = await this.temporal.withDeadline(deadline, () =>
      workflowService.pollWorkflowTaskQueue({ namespace, taskQueue: { name: workflowQueue } }),
    );
    const command = {
      commandType: proto.api.enums.v1.CommandType.COMMAND_TYPE_SCHEDULE_ACTIVITY_TASK,
      scheduleActivityTaskCommandAttributes: {
        activityId: 'step',
        activityType: { name: 'clerk' },
        taskQueue: { name: queue },
        startToCloseTimeout: msToTs(3_600_000),
      },
    };
    await workflowService.respondWorkflowTaskCompleted({
      namespace,
      taskToken: task.taskToken,
      commands: [command],
    });
    const { taskToken } = await this.temporal.withDeadline(deadline, () =>
      workflowService.pollActivityTaskQueue({
        namespace,
        identity,
        taskQueue: { name: queue },
      }),
    );
    await until(async () => (await workflow.count(`WorkflowId = "${workflowId}"`)).count > 0);
    return () => workflowService.respondActivityTaskCompleted({ namespace, identity, taskToken });
  }

  /** Changes an existing record, as a worker of another release would. */
  async setGeneration(generation: number): Promise<void> {
    await changeTeamRecord(this.temporal, this.cadre, (record) =>
      Promise.resolve({ encrypted: false, ...record, generation }),
    );
  }
}
