import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { HostedCli } from '../../support/hosted-cli';
import { PostgresServer } from '../../support/postgres-server';
import { RealS3 } from '../../support/real-s3';
import { TemporaryFolder } from '../../support/temporary-folder';

export const MOVE = ['move-storage', '--to', 'DATABASE_URL', '--json'];

type Variables = Record<string, string>;

export interface Stage {
  readonly cli: HostedCli;
  readonly database: string;
  /** The team's variables before the move. */
  readonly before: Variables;
  /** Its variables afterwards, on a machine that has none of the old files. */
  readonly after: Variables;
}

export type ChooseSource = (s3: RealS3, folder: string) => Variables;

/** Starts Temporal, PostgreSQL and an S3 server. The result makes an encrypted source and an empty database. */
export function useServers(): (source?: ChooseSource) => Promise<Stage> {
  let temporal: DevServer;
  let postgres: PostgresServer;
  let s3: RealS3;
  const used: HostedCli[] = [];
  beforeAll(async () => {
    [temporal, postgres, s3] = await Promise.all([startDevServer(), PostgresServer.start(), RealS3.start()]);
  });
  afterEach(async () => {
    for (const cli of used.splice(0)) {
      await cli.stop();
      cli.folder.remove();
    }
  });
  afterAll(() => Promise.all([temporal.stop(), postgres.close(), s3.close()]));
  return async (source) => {
    const folder = new TemporaryFolder();
    const database = await postgres.createDatabase();
    const before = {
      TEMPORAL_ADDRESS: temporal.address,
      DATABASE_URL: database,
      CADRE_ENCRYPTION_KEYS: `one:${randomBytes(32).toString('base64')}`,
      CADRE_DATA: join(folder.path, 'data'),
      ...source?.(s3, folder.path),
    };
    const after = {
      ...before,
      CADRE_ARTIFACTS: database,
      CADRE_LEDGER: '',
      CADRE_DATA: join(folder.path, 'new'),
    };
    const cli = new HostedCli(folder, before);
    used.push(cli);
    return { cli, database, before, after };
  };
}
