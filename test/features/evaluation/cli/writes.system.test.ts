// `cadre eval` runs no write without --allow-writes.
import { cli, ran, run, useStage } from './stage';

const CONFIG = `import { appendFileSync } from 'node:fs';
  import { defineAgent, modelAgent, defineTask, defineTeam, step } from 'cadre';
  import { z } from 'zod';
  const input = z.object({ text: z.string() });
  const common = { description: 'For tests', input };
  const act = () => (appendFileSync('ran', 'x'), 'billing');
  const plain = defineAgent({ ...common, name: 'plain', output: z.string(), effect: 'read', act });
  const mail = defineAgent({ ...common, name: 'mail', output: z.string(), act });
  const bank = defineAgent({ ...common, name: 'bank', output: z.string(), act, compensate() {} });
  const model = { description: 'For tests', model: 'openai/gpt-6-luna', instructions: 'Help.' };
  const clerk = modelAgent({ ...model, name: 'clerk', tools: { refund: { ...common, run: act } } });
  const lead = modelAgent({ ...model, name: 'lead', agents: [clerk] });
  export default defineTeam({ agents: [plain, mail, bank, lead], tasks: [
    defineTask({ ...common, name: 'plain', plan: (row) => step(plain, row) }),
    defineTask({ ...common, name: 'pay', plan: (row) => step(bank, row) }),
    defineTask({ ...common, name: 'mail', plan: (row) => step(mail, row) }),
    defineTask({ ...common, name: 'send', plan: (row) => step(plain, row, { kind: 'pivot' }) }),
    defineTask({ ...common, name: 'delegate', plan: (row) => step(lead, row) }),
    defineTask({ ...common, name: 'coded', run: (row, { call }) => call(bank, row) }),
  ] });`;

useStage();
beforeAll(() => void cli.folder.write('cadre.config.ts', CONFIG));

test.each([
  ['pay', '"bank" has a compensation'],
  ['mail', 'the agent "mail" lacks'],
  ['send', 'is a pivot'],
  ['delegate', 'the tool "refund" of "clerk"'],
  ['coded', 'may call any agent'],
])(
  'the task %s is refused before a row runs',
  async (task, reason) => {
    const { code, stdout, stderr } = await run(`cases.csv --task ${task}`);
    expect(stdout + stderr).toContain(reason);
    expect(stdout + stderr).toContain('--allow-writes');
    expect([code, ran()]).toEqual([2, '']);
  },
  120_000,
);

test.each(['plain', 'pay --allow-writes'])(
  '--task %s runs all rows',
  async (flags) => {
    expect(await run(`cases.csv --task ${flags}`)).toMatchObject({ code: 0 });
    expect(ran()).toBe('xxx');
  },
  120_000,
);
