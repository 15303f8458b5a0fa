// Pictures of an MCP tool in a chat, on a real server.
import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import { defineTeam, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import type { Thread } from '../../../src/features/thread/client/thread';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import type { ScriptedRequest } from '../../../src/testing/scripted-model';
import { installRuntime } from '../../../src/workers/runtime';
import { BASE64, listPictures, mcp, readTexts, shoot } from '../../models/pictures/screen';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { OLD_KEY, storedText } from '../../support/encryption';
import { TemporaryFolder } from '../../support/temporary-folder';

const CLAUDE = 'anthropic/claude-haiku-4-5';
const model = modelOfFile();
const folder = new TemporaryFolder();
let chosen = CLAUDE;
const common = { description: 'Helps', instructions: 'Help.' };
const next = modelAgent({ name: 'next', ...common, model: 'compatible/local' });
const desk = modelAgent({
  name: 'desk',
  ...common,
  mcp,
  handoffs: [next],
  prepare: () => ({ model: chosen }),
});

let server: DevServer;
beforeAll(async () => {
  installRuntime('ERROR');
  // A server with default settings removes a history only 30 s or more after its end.
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  server = await startDevServer({ settings });
});
beforeEach(() => {
  chosen = CLAUDE;
  model.becomes(({ system, messages }) => {
    if (system.startsWith('Summarise')) return 'The code is 4471.';
    const [, label, bytes] = /^shoot (\w+) (\d+)$/.exec(messages.at(-1)?.text ?? '') ?? [];
    if (label !== undefined) return shoot({ label, bytes: Number(bytes) });
    const handsOver = messages.at(-1)?.text === 'hand over';
    return handsOver ? { kind: 'answer', toolCalls: [{ name: 'transfer_to_next', input: {} }] } : 'done';
  });
});
afterAll(async () => {
  await closeMcpServers();
  await server.stop();
  folder.remove();
});

interface Chat {
  readonly thread: Thread;
  readonly readStore: () => string;
  readonly remove: () => Promise<unknown>;
}

async function withChat(cadre: string, keys: object, use: (chat: Chat) => Promise<void>): Promise<void> {
  const path = join(folder.path, cadre);
  const shared = { cadre, artifacts: new FileArtifactStore(path), ...keys };
  const ledger = new FileLedger(`${path}.db`);
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  const connection = await NativeConnection.connect({ address: server.address });
  const { agents } = defineTeam({ agents: [desk, next] });
  const worker = await CadreWorker.create({ connection, agents, ...shared, ledger, shutdownGrace: 1000 });
  const running = worker.run();
  const client = new CadreClient(temporal, shared);
  const thread = client.thread('chat', { agent: 'desk' });
  const remove = () => until(() => client.delete('chat', { ledger }).then(() => true, isOpen));
  try {
    await use({ thread, readStore: () => storedText(path), remove });
  } finally {
    worker.shutdown();
    await running;
    await Promise.all([connection.close(), temporal.connection.close(), ledger.close()]);
  }
}

/** A turn's workflow ends after its answer. */
function isOpen(error: { readonly type?: string }): false {
  if (error.type !== 'DeletionRefused') throw error;
  return false;
}

/** Returns the requests of the turn. */
async function say(thread: Thread, text: string): Promise<ScriptedRequest[]> {
  model.calls.length = 0;
  expect(await (await thread.send(text)).result()).toBe('done');
  return model.calls.map(({ request }) => request);
}

test('later turns get a picture as their model reads it, and a handoff and the messages get only text', () =>
  withChat('later', {}, async ({ thread }) => {
    // This picture exceeds the limit of a payload.
    await say(thread, 'shoot a 3000000');
    expect((await say(thread, 'again')).map(listPictures)).toEqual([['tool a']]);
    chosen = 'google/gemini-3.5-flash';
    expect((await say(thread, 'again')).map(listPictures)).toEqual([['user a']]);
    chosen = 'compatible/local';
    const requests = await say(thread, 'hand over');
    expect(requests.map(listPictures)).toEqual([[], []]);
    expect(readTexts(requests[1] as ScriptedRequest)).toContain('The login page');
    expect(JSON.stringify(requests)).not.toMatch(BASE64);
    const messages = JSON.stringify(await thread.messages());
    expect(messages).toContain('"output":"The login page\\n[image image/png, left out]"');
    expect(messages).not.toMatch(BASE64);
  }));

test(
  'a chat with a screenshot in each turn is summarised before the store drops its first turns',
  () =>
    withChat('long', {}, async ({ thread }) => {
      await say(thread, 'The code is 4471.');
      let requests: ScriptedRequest[] = [];
      for (let turn = 1; turn <= 35; turn += 1) requests = await say(thread, `shoot s${turn} 110000`);
      const last = requests.at(-1) as ScriptedRequest;
      expect(readTexts(last)).toContain('The code is 4471.');
      expect(listPictures(last).at(-1)).toBe('tool s35');
    }),
  180_000,
);

test('a later turn gets the pictures that its first model could not read', () =>
  withChat('unread', {}, async ({ thread, readStore }) => {
    const listLabels = (turn: number): string[] => Array.from({ length: 8 }, (_, at) => `s${turn}-${at}`);
    chosen = 'compatible/local';
    model.becomes(({ turn }) => (turn > 3 ? 'done' : shoot(...listLabels(turn).map((label) => ({ label })))));
    await say(thread, 'Look.');
    chosen = CLAUDE;
    const newest = [2, 3].flatMap(listLabels).map((label) => `tool ${label}`);
    const [pictures = []] = (await say(thread, 'again')).map(listPictures);
    expect(pictures.length).toBeGreaterThanOrEqual(8);
    expect(pictures).toEqual(newest.slice(-pictures.length));
    // The oldest pictures had left the memory when the turn was saved.
    expect(readStore()).not.toContain('stub-');
  }));

test('the picture of an MCP tool is erased with its chat', () =>
  withChat('erased', {}, async ({ thread, readStore, remove }) => {
    await say(thread, 'shoot secret 100000');
    expect(readStore().includes('secret.secret')).toBe(true);
    await remove();
    expect(readStore().includes('secret.secret')).toBe(false);
  }));

test('the picture of an MCP tool is encrypted in the store', () =>
  withChat('encrypted', { encryptionKeys: OLD_KEY }, async ({ thread, readStore }) => {
    await say(thread, 'shoot secret 100000');
    expect((await say(thread, 'again')).map(listPictures)).toEqual([['tool secret']]);
    expect(readStore().length).toBeGreaterThan(100_000);
    expect(readStore().includes('secret.secret')).toBe(false);
  }));
