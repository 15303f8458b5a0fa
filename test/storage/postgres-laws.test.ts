// Runs the tests of all artifact stores and ledgers on a real PostgreSQL.
import { openArtifacts } from '../../src/storage/open-artifacts';
import { openLedger } from '../../src/storage/open-ledger';
import { artifactStoreLaws } from '../support/artifact-store-laws';
import { NEW_KEY, OLD_KEY } from '../support/encryption';
import { ledgerLaws } from '../support/ledger-laws';
import { HAS_POSTGRES, PostgresServer } from '../support/postgres-server';
import { TemporaryFolder } from '../support/temporary-folder';
import type { Environment } from '../../src/storage/folders';

(HAS_POSTGRES ? describe : describe.skip)('in PostgreSQL,', () => {
  const folder = TemporaryFolder.ofEachTest();
  let server: PostgresServer;
  let address: string;
  let stores = 0;

  beforeAll(async () => {
    server = await PostgresServer.start();
    // Each of the hundreds of stores has its own pool, and they would use up the server's connections.
    address = `${await server.createDatabase()}?options=-c%20idle_session_timeout%3D300`;
  }, 600_000);
  afterAll(() => server.close());

  describe.each([
    ['without a key,', '', ''],
    ['during a rotation of keys,', `${OLD_KEY},${NEW_KEY}`, `${NEW_KEY},${OLD_KEY}`],
  ])('%s', (_name, firstKeys, secondKeys) => {
    /** Returns two clients of a new store. Their addresses differ, so they share no connection. */
    function openTwice<Store>(open: (environment: Environment) => Store): [Store, Store] {
      stores += 1;
      const openAs = (name: string, keys: string): Store =>
        open({
          CADRE_ARTIFACTS: `${address}&cadre_schema=store_${stores}&application_name=${name}`,
          CADRE_DATA: folder.path,
          CADRE_ENCRYPTION_KEYS: keys,
        });
      return [openAs('first', firstKeys), openAs('second', secondKeys)];
    }

    describe('artifacts:', () => {
      artifactStoreLaws(() => openTwice(openArtifacts));
    });

    describe('the ledger', () => {
      ledgerLaws(() => openTwice(openLedger));
    });
  });
});
