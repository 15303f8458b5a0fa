// The checks and the plan for an agent that runs alone.
import { createOpenAI } from '@ai-sdk/openai';
import { ToolLoopAgent } from 'ai';
import { z } from 'zod';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { person } from '../../../src/activities/questions/person';
import type { Task } from '../../../src/activities/tasks/define-task';
import { researchTeam } from '../../../src/entries/research';
import { listAgentForms, makeAgentTask } from '../../../src/features/workbench/server/run-alone';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src/index';
import { agent } from '../../support/agents';
import { listApprovals } from '../../../src/features/workbench/cli/member-approvals';

const LEAD = { name: 'lead', description: 'Leads', instructions: 'Lead.', model: 'openai/gpt-6-luna' };
const input = z.object({ item: z.string() });
const act = async (): Promise<string> => 'done';
const payer = agent('payer', act, { skills: ['pay'] });

async function readApproval(name: string, agents: AnyAgent[], tasks: Task[] = []): Promise<unknown> {
  const team = defineTeam({ agents: [payer, ...agents], tasks });
  return (await makeAgentTask(team, { agent: name, input: 'Hi' })).plan?.steps[0]?.approval;
}

test('tool steps and built-in agents cannot run alone', async () => {
  const lead = modelAgent({
    ...LEAD,
    agents: [{ agent: payer, background: true }],
    tools: { book: { description: 'Books', input, run: act, compensate: () => undefined } },
  });
  const team = defineTeam({ agents: [lead, person, ...researchTeam()] });
  const own = ['lead', 'payer'];
  expect(listAgentForms(team).map(({ name }) => name)).toEqual(own);
  const others = team.agents.map(({ name }) => name).filter((name) => !own.includes(name));
  expect(others).toContain('lead--book');
  for (const name of [...others, 'unknown'])
    await expect(makeAgentTask(team, { agent: name, input: {} })).rejects.toThrow('one of your agents');
});

test('an agent gets the strictest approval of its callers and jobs', async () => {
  const callers = [
    modelAgent({ ...LEAD, agents: [payer] }),
    modelAgent({ ...LEAD, name: 'a', agents: [{ agent: payer, approval: { validFor: 9000 } }] }),
    modelAgent({
      ...LEAD,
      name: 'b',
      agents: [{ agent: payer, background: true, approval: { validFor: 5000 } }],
    }),
  ];
  expect(await readApproval('payer', callers)).toEqual({ validFor: 5000 });
  expect(await readApproval('payer', callers.slice(0, 1))).toBeUndefined();
  expect(await readApproval('lead', callers)).toBeUndefined();
  const lasting = [{}, { validFor: 7 * 86_400_000 }].map((approval, index) =>
    modelAgent({ ...LEAD, name: `lead-${index}`, agents: [{ agent: payer, approval }] }),
  );
  expect(await readApproval('payer', lasting)).toEqual({});
});

test('an agent asks if its replacement needs an approval', async () => {
  const agents = [
    modelAgent({ ...LEAD, agents: [{ agent: payer, approval: true }] }),
    agent('skilled', act, { skills: ['pay'] }),
    agent('guarded', act, { policy: { breaker: { key: 'bank' }, onOpen: { fallback: 'skilled' } } }),
  ];
  expect(await readApproval('skilled', agents)).toEqual({});
  expect(await readApproval('guarded', agents)).toEqual({});
});

test('an agent asks if it would let work bypass the approval of a higher caller', async () => {
  const middle = modelAgent({ ...LEAD, name: 'middle', agents: [agent('junior', act, { skills: ['pay'] })] });
  const bank = agent('bank', act, { policy: { breaker: { key: 'bank' }, onOpen: { fallback: 'backup' } } });
  const gated = [payer, bank].map((one) => ({ agent: one, approval: true as const }));
  const agents = [modelAgent({ ...LEAD, agents: [middle, ...gated] }), agent('backup', act)];
  expect(await readApproval('middle', agents)).toEqual({});
  expect(await readApproval('backup', agents)).toEqual({});
  expect(await readApproval('lead', agents)).toBeUndefined();
});

test('an agent asks if a function of its caller decides about approvals', async () => {
  const model = createOpenAI({ apiKey: 'unused' })('gpt-6-luna');
  const wrap = (settings: object) => ({
    name: 'lead',
    description: 'Leads',
    agent: new ToolLoopAgent({ model, ...settings }),
  });
  const rule = (): string => 'user-approval';
  const callers = [
    modelAgent({ ...wrap({ toolApproval: rule }), agents: [payer] }),
    modelAgent({ ...wrap({ toolApproval: { transfer_to_payer: rule } }), handoffs: ['payer'] }),
    defineAgent({
      name: 'lead',
      description: 'Leads',
      input,
      output: z.unknown(),
      act: ({ item }, { call }) => call(payer, item, { approval: true }),
    }),
  ];
  expect(listApprovals(callers[0] as AnyAgent)).toEqual([{ name: 'payer', when: 'byRule' }]);
  for (const caller of callers) expect(await readApproval('payer', [caller])).toEqual({});
  const task = defineTask({
    name: 'pay',
    description: 'Pays',
    input,
    run: ({ item }, { call }) => call(payer, item, item === 'van' ? { approval: true } : {}),
  });
  expect(await readApproval('payer', [], [task])).toEqual({});
});

test('an invalid input and a missing user are refused before the start', async () => {
  const team = defineTeam({ agents: [modelAgent({ ...LEAD, input, memory: { per: 'user.id' } })] });
  const request = { agent: 'lead', input: { item: 'van' } };
  await expect(makeAgentTask(team, { ...request, input: {} })).rejects.toThrow('schema: item');
  await expect(makeAgentTask(team, request)).rejects.toThrow('`user.id`');
  const task = await makeAgentTask(team, { ...request, context: { user: { id: 'ada' } } });
  expect(task).toMatchObject({ goal: 'lead: item van', plan: { sharesKnowledge: true } });
});
