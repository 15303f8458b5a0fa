// Rehearses the model calls in the stored data of the release. No worker runs, so the release has written every record.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { CadreConfig } from '../../../src/activities/team/cadre-config';
import { CallRecords } from '../../../src/features/rehearsal/call/call-records';
import { rehearseAll } from '../../features/rehearsal/rehearse-all';
import { TemporaryFolder } from '../../support/temporary-folder';
import { STORES, type StoreName } from './inputs';
import { Installation } from './installation';

test.each(Object.keys(STORES) as StoreName[])(
  'the calls in %s get their recorded prompts again',
  async (store) => {
    const folder = new TemporaryFolder();
    const site = new Installation(folder.path, store);
    try {
      execFileSync('tar', ['-xzf', join(__dirname, `${store}.tar.gz`), '-C', folder.path]);
      await site.startServers();
      jest.replaceProperty(process, 'env', { ...process.env, ...site.variables });
      const { default: config } = jest.requireActual<{ default: CadreConfig }>('./team/cadre.config');
      const source = { records: new CallRecords(site.client), config };
      const takeBodies = () => site.model.calls.splice(0).map(({ request }) => request.body);
      site.model.becomes(() => 'Done.');
      const counts: Record<string, number> = {};
      for await (const { id } of site.client.list({ limit: 1000 })) {
        expect((await rehearseAll(source, id)).filter((one) => 'untried' in one)).toEqual([]);
        const sent = takeBodies();
        for (const one of await rehearseAll(source, id, { baseline: true })) {
          const outcome =
            one.kind === 'rehearsed' ? `usesLocalSettings: ${one.usesLocalSettings}` : one.reason;
          counts[outcome] = (counts[outcome] ?? 0) + 1;
        }
        expect(sent).toEqual(takeBodies());
      }
      expect(counts).toEqual({ summary: 1, 'usesLocalSettings: true': 35 });
    } finally {
      jest.restoreAllMocks();
      await site.close();
      folder.remove();
    }
  },
);
