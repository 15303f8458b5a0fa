/** Workers that are emulated Lambda functions. Temporal's worker controller invokes them. */
import { join } from 'node:path';
import { LOCAL_FUNCTIONS } from '../../src/core/naming/names';
import { deployFunction } from '../../src/features/lambda/client/functions';
import { LambdaEmulator } from '../../src/testing';
import { type DevServer, startDevServer } from '../support/dev-server';
import type { Stop, WorkerSetup, Workers } from './workers';

/** In seconds. */
const TIME_LIMIT = 30;
/** More processes would starve each other on two cores. */
const CONCURRENCY = 2;
const VERSION = 'cadre:1';

export class Functions implements Workers {
  private constructor(private readonly emulator: LambdaEmulator) {}

  static async create(): Promise<Functions> {
    return new Functions(await LambdaEmulator.start({ functions: {} }));
  }

  /** The stops at the time limit, as `handler.ts` logs them. */
  get stops(): Stop[] {
    return this.emulator.logs.flatMap(({ line }) => {
      const [, stop] = /timeLimit (\{.*\})/.exec(line) ?? [];
      return stop === undefined ? [] : (JSON.parse(stop) as Stop);
    });
  }

  /** The invocations that failed or exceeded their time limit. */
  get problems(): string[] {
    return this.emulator.invocations
      .filter(({ outcome }) => outcome !== undefined && outcome !== 'succeeded')
      .map((invocation) => JSON.stringify(invocation));
  }

  get log(): string {
    return this.emulator.logs.map(({ invocation, line }) => `${invocation} ${line}`).join('\n');
  }

  startServer(): Promise<DevServer> {
    return startDevServer({ controller: { awsEndpoint: this.emulator.url } });
  }

  async start({ folder, environment, temporal }: WorkerSetup): Promise<void> {
    await this.emulator.deploy(VERSION, {
      handler: join(__dirname, 'handler.ts'),
      timeout: TIME_LIMIT,
      concurrency: CONCURRENCY,
      environment: {
        ...environment,
        [LOCAL_FUNCTIONS]: '1',
        AWS_EC2_METADATA_DISABLED: 'true',
        CADRE_DATA: folder.path,
        HOME: folder.path,
      },
    });
    await deployFunction(temporal, 'cadre', { arn: this.emulator.arn(VERSION) });
  }

  crash(): Promise<void> {
    return Promise.reject(new Error('A team with `killAt` needs worker processes'));
  }

  close(): Promise<void> {
    return this.emulator.stop();
  }
}
