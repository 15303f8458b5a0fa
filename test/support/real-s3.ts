/**
 * A real S3 server for tests, the same as in `examples/fleet`. It is installed into Cadre's cache folder at
 * the first use.
 */
import type { ChildProcess } from 'node:child_process';
import {
  BUCKET,
  CREDENTIALS,
  freePort,
  hasS3,
  installS3,
  isServing,
  spawnS3,
} from '../../examples/fleet/s3-server';
import type { S3BucketOptions } from '../../src/storage/s3/s3-bucket';
import { TemporaryFolder } from './temporary-folder';

/** False if tests that need the server are skipped. On CI they never are, so they fail if there is none. */
export const HAS_REAL_S3 = hasS3() || Boolean(process.env['CI']);

export class RealS3 {
  private readonly folder = new TemporaryFolder();
  private readonly program = installS3();
  private server: ChildProcess | undefined;

  private constructor(readonly port: number) {}

  static async start(): Promise<RealS3> {
    const started = new RealS3(await freePort());
    await started.restart();
    return started;
  }

  /** Returns options for a client of the server's bucket. */
  bucket(prefix: string): S3BucketOptions {
    const endpoint = `http://127.0.0.1:${this.port}`;
    return { bucket: BUCKET, prefix, endpoint, credentials: CREDENTIALS };
  }

  /** Returns the variables of a worker that uses the bucket. `address`: that of a proxy, if there is one. */
  environment(prefix: string, address = `127.0.0.1:${this.port}`): Record<string, string> {
    return {
      CADRE_ARTIFACTS: `s3://${BUCKET}/${prefix}?endpoint=http://${address}&region=us-east-1`,
      AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    };
  }

  async restart(): Promise<void> {
    this.server = spawnS3({ program: this.program, port: this.port, folder: this.folder.path });
    await isServing(this.server, this.port);
  }

  /** Kills the server, like a crash. */
  async kill(): Promise<void> {
    const ended = new Promise((resolve) => this.server?.once('exit', resolve));
    this.server?.kill('SIGKILL');
    await ended;
  }

  async close(): Promise<void> {
    await this.kill();
    this.folder.remove();
  }
}
