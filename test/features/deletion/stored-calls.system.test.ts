// A lead in code stores its earlier calls in blocks, which contain their inputs and outputs.
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineTask, defineTeam } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import { omitUndefined } from '../../../src/core/values/omit-undefined';
import { encryptArtifacts } from '../../../src/storage/encryption/encrypt-artifacts';
import { openKeyring } from '../../../src/storage/encryption/keyring';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { installRuntime } from '../../../src/workers/runtime';
import { agent } from '../../support/agents';
import { startDevServer } from '../../support/dev-server';
import { OLD_KEY } from '../../support/encryption';
import { Store } from './store';

const SECRET = 'SECRET-STREET';
const helper = agent('helper', (input) => input);
const lead = agent('lead', async (_input, { call }) => {
  for (let item = 0; item < 20; item += 1) await call(helper, `${SECRET} ${item}`);
});
const work = defineTask({
  name: 'work',
  description: 'Works',
  input: z.null(),
  run: (_input, { call }) => call(lead, null),
});

test('the stored calls of a lead in code are encrypted, and go with their task', async () => {
  installRuntime('ERROR');
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  await using cleanUp = new AsyncDisposableStack();
  const server = cleanUp.adopt(await startDevServer({ settings }), (started) => started.stop());
  const { address, namespace } = server;
  const [artifacts, ledger] = [new Store(), new MemoryLedger()];
  const stores = { artifacts, encryptionKeys: OLD_KEY };
  const client = new CadreClient(await connect({ address, namespace, configured: true }), stores);
  cleanUp.defer(() => client.close());
  const connection = cleanUp.adopt(await NativeConnection.connect({ address }), (open) => open.close());
  const { agents, tasks } = defineTeam({ agents: [lead, helper], tasks: [work] });
  const worker = await CadreWorker.create({
    connection,
    agents,
    ledger,
    ...omitUndefined({ tasks }),
    ...stores,
  });
  const running = worker.run();
  cleanUp.defer(() => (worker.shutdown(), running));

  const task = await client.start('work', null);
  await task.result();

  const hasSecret = (content: Uint8Array | undefined): boolean => Buffer.from(content ?? []).includes(SECRET);
  const withKey = encryptArtifacts(artifacts, openKeyring(OLD_KEY));
  const opened = await Promise.all([...artifacts.contents.keys()].map((name) => withKey.recall(name)));
  expect(opened.filter(hasSecret)).toHaveLength(1);
  expect([...artifacts.contents.values()].filter(hasSecret)).toEqual([]);

  await client.delete(task.id, { ledger });

  expect([...artifacts.contents.keys()]).toEqual([]);
});
