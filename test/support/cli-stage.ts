import { join } from 'node:path';
import { CadreClient } from '../../src/assembly/cadre-client';
import { connect } from '../../src/client/connection/connection';
import { DEFAULT_CADRE } from '../../src/core/naming/names';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import type { TemporalExtensions } from '../../src/storage/temporal-extensions';
import { HostedCli } from './hosted-cli';
import { type DevServer, startDevServer } from './dev-server';
import { TemporaryFolder } from './temporary-folder';

/** The CLI with its own folder and a real server, and clients that share the artifacts of its processes. */
export class CliStage extends HostedCli {
  /** Folder of the artifact store. */
  readonly artifacts: string;
  private readonly clients = new Map<string, CadreClient>();

  private constructor(
    folder: TemporaryFolder,
    public server: DevServer,
    private readonly databaseFile: string | undefined,
  ) {
    super(folder, { TEMPORAL_ADDRESS: server.address });
    this.artifacts = join(folder.path, 'data', 'artifacts');
  }

  /**
   * `onDisk`: stores the server's database in a file, so that the server can be killed and started again.
   * Default: in memory.
   */
  static async start({ onDisk = false }: { onDisk?: boolean } = {}): Promise<CliStage> {
    const folder = new TemporaryFolder();
    const databaseFile = onDisk ? join(folder.path, 'temporal.db') : undefined;
    return new CliStage(folder, await startServer(databaseFile), databaseFile);
  }

  /** Starts the server again with the same port and file, after `server.kill()`. */
  async startServerAgain(): Promise<void> {
    if (this.databaseFile === undefined) throw new Error('The server had its database in memory');
    this.server = await startServer(this.databaseFile, Number(this.server.address.split(':')[1]));
  }

  /** Returns a client of `cadre`, which stays open until {@link close}. */
  async client(cadre = DEFAULT_CADRE, extensions: TemporalExtensions = {}): Promise<CadreClient> {
    const kept = this.clients.get(cadre);
    if (kept !== undefined) return kept;
    const { address, namespace } = this.server;
    const temporal = await connect({ address, namespace, configured: true });
    const client = new CadreClient(temporal, {
      cadre,
      artifacts: new FileArtifactStore(this.artifacts),
      ...extensions,
    });
    this.clients.set(cadre, client);
    return client;
  }

  /** Stops the processes, clients and server, and removes the folder. Call it in `afterAll`. */
  async close(): Promise<void> {
    await this.stop();
    for (const client of this.clients.values()) await client.close();
    await this.server.stop();
    this.folder.remove();
  }
}

function startServer(databaseFile: string | undefined, port?: number): Promise<DevServer> {
  return startDevServer({
    ...(databaseFile === undefined ? {} : { databaseFile }),
    ...(port === undefined ? {} : { port }),
  });
}
