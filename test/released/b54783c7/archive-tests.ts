// Continues the stored data of the release with today's worker.
import { execFileSync } from 'node:child_process';
import { TemporaryFolder } from '../../support/temporary-folder';
import { type Part, STORES, type StoreName } from './inputs';
import { OpenedArchive } from './opened-archive';
import { defineAdditionTests } from './parts/additions';
import { defineChatTests } from './parts/chats';
import { defineDefaultsTests } from './parts/defaults';
import { defineErasureTest } from './parts/erasure';
import { defineKnowledgeTests } from './parts/knowledge';
import { defineRequestTests } from './parts/requests';
import { defineWriteTests } from './parts/writes';

const TESTS: Record<Part, (site: OpenedArchive) => void> = {
  writes: defineWriteTests,
  additions: defineAdditionTests,
  requests: defineRequestTests,
  knowledge: defineKnowledgeTests,
  chats: defineChatTests,
  defaults: defineDefaultsTests,
};

export function defineArchiveTests(store: StoreName): void {
  const { parts, encrypted = false } = STORES[store];
  const folder = new TemporaryFolder();
  const site = new OpenedArchive(folder.path, store);

  beforeAll(async () => {
    await site.open();
    await site.startWorker();
  });

  afterAll(async () => {
    await site.close();
    folder.remove();
  });

  test('the archive has a result in clear text only if there is no key', () => {
    const content = execFileSync('tar', ['-xOzf', site.archive], { maxBuffer: 2 ** 28 });
    const result = Buffer.from('scout served');
    expect(content.includes(result) || content.includes(result.toString('hex'))).toBe(!encrypted);
  });

  describe.each(parts)('%s', (part) => {
    TESTS[part](site);
    if (part === 'chats') afterAll(() => startErasure?.());
  });

  const startErasure = parts.includes('chats') ? defineErasureTest(site) : undefined;

  test('no step waits for a person at the end', async () => {
    expect(await site.client.inbox()).toEqual([]);
  });
}
