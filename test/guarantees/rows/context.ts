import type { ParentTask } from '../../../src';
import { type Guarantee, step } from './guarantee';

const SCOPE = { context: { user: { id: 'user-4711' } }, tenant: 'tenant-4711' };

export const CONTEXT: readonly Guarantee[] = [
  {
    name: 'Context',
    claim: 'Agents, tools, compensations and child tasks get `context` and `tenant`. The prompt has neither.',
    async scenario({ start, service, client, cell }) {
      service.reply('c act', 'refuse');
      const run = await start([step('a', 'booker'), step('b', 'writer'), step('c')], SCOPE);
      expect(await run.outcome()).toEqual({ failed: 'Refused' });
      const parent = (await service.received('a act')).parent as ParentTask;
      await (await client.start('called', { cell, steps: [step('child')] }, { parent })).result();
      for (const name of ['a act', 'b tool', 'c act', 'a undo', 'child act'])
        expect(await service.received(name)).toMatchObject({ name, ...SCOPE });
      expect((await service.received('b call 1')).prompt).not.toContain('4711');
    },
  },
  {
    name: 'Budget of a tenant',
    claim: "A tenant's daily budget stops its calls, and not those of other tenants.",
    config: { tenantBudget: { calls: 3 } },
    async scenario({ start, service, cell }) {
      const heavy = await start([step('a', 'writer'), step('b', 'writer')], { tenant: `heavy-${cell}` });
      expect(await heavy.outcome()).toEqual({ stopped: 'BudgetReached' });
      expect(service.billed.calls).toBe(3);
      const light = await start([step('c'), step('d', 'writer')], { tenant: `light-${cell}` });
      expect(await light.outcome()).toHaveProperty('result');
      expect(service.billed.calls).toBe(5);
    },
  },
];
