import { connect } from '../../../src/client/connection/connection';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { startDevServer } from '../../support/dev-server';
import { describeSharedStores } from '../../support/shared-stores';
import { addNamespace, collectWarnings, moveChat } from './other-teams';

describeSharedStores((start) => {
  const warnings = collectWarnings();

  test('a client in a new namespace warns once', async () => {
    const [store, server] = await Promise.all([start(), startDevServer()]);
    const from = await connect({ address: server.address, namespace: server.namespace, configured: true });
    try {
      const to = await addNamespace(from, 'moved');
      await moveChat({ from, to }, () => openArtifacts(store.environment), warnings);
      expect(warnings()).toHaveLength(1);
    } finally {
      await from.connection.close();
      await Promise.all([server.stop(), store.close()]);
    }
  });
});
