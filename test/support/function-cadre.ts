import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CadreClient } from '../../src/assembly/cadre-client';
import { connect } from '../../src/client/connection/connection';
import { deployFunction } from '../../src/features/lambda/client/functions';
import { LOCAL_FUNCTIONS } from '../../src/core/naming/names';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { LambdaEmulator, type LambdaFunction } from '../../src/testing';
import type { ServerArguments } from '../../src/workers/local-server';
import { ROOT } from './cli';
import { type DevServer, startDevServer } from './dev-server';
import { TemporaryFolder } from './temporary-folder';

export interface FunctionCadreOptions extends Pick<LambdaFunction, 'timeout' | 'environment'> {
  /** Source code of the list `agents`. It can use `defineAgent`, `modelAgent`, `z`, `note` and `isNoted`. */
  readonly source: string;
  /** Options of `lambdaWorker` as JSON. */
  readonly options?: string;
  /** Further settings of the server. */
  readonly settings?: ServerArguments['settings'];
}

/** A team that only has emulated functions as workers. A real Temporal server invokes them. */
export class FunctionCadre {
  private constructor(
    readonly folder: TemporaryFolder,
    readonly emulator: LambdaEmulator,
    readonly server: DevServer,
    readonly client: CadreClient,
    /** The function, for further versions. */
    readonly lambda: LambdaFunction,
  ) {}

  static async start({
    source,
    options = '{}',
    settings,
    ...more
  }: FunctionCadreOptions): Promise<FunctionCadre> {
    const folder = new TemporaryFolder();
    const file = folder.write('handler.js', handlerSource(folder.path, source, options));
    folder.write('notes', '');
    const emulator = await LambdaEmulator.start({ functions: {} });
    const server = await startDevServer({
      controller: { awsEndpoint: emulator.url },
      ...(settings && { settings }),
    });
    const environment = {
      TEMPORAL_ADDRESS: server.address,
      [LOCAL_FUNCTIONS]: '1',
      CADRE_DATA: folder.path,
      HOME: folder.path,
      ...more.environment,
    };
    const lambda = { handler: file, timeout: 60, ...more, environment };
    await emulator.deploy('cadre:1', lambda);
    const { address, namespace } = server;
    const temporal = await connect({ address, namespace, configured: true });
    const artifacts = new FileArtifactStore(join(folder.path, 'artifacts'));
    const client = new CadreClient(temporal, { artifacts });
    await deployFunction(temporal, 'cadre', { arn: emulator.arn('cadre:1') });
    return new FunctionCadre(folder, emulator, server, client, lambda);
  }

  /** Lines that agents wrote with `note`, in order. */
  get notes(): string[] {
    return readFileSync(join(this.folder.path, 'notes'), 'utf8').split('\n').slice(0, -1);
  }

  async close(): Promise<void> {
    await this.client.close();
    await this.server.stop();
    await this.emulator.stop();
    this.folder.remove();
  }
}

function handlerSource(folder: string, source: string, options: string): string {
  return `
const { appendFileSync, readFileSync } = require('node:fs');
const { setTimeout: delay } = require('node:timers/promises');
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const { defineAgent, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist'))});
const { lambdaWorker } = require(${JSON.stringify(join(ROOT, 'dist', 'entries', 'lambda'))});
const note = (text) => appendFileSync(${JSON.stringify(join(folder, 'notes'))}, text + '\\n');
const isNoted = (text) => readFileSync(${JSON.stringify(join(folder, 'notes'))}, 'utf8').includes(text + '\\n');
const agent = (name, act, more = {}) =>
  defineAgent({ name, description: name, input: z.unknown(), output: z.unknown(), act, ...more });
${source}
exports.handler = lambdaWorker({ agents }, ${options});
`;
}
