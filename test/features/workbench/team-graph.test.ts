import { createOpenAI } from '@ai-sdk/openai';
import { ToolLoopAgent } from 'ai';
import { z } from 'zod';
import { addRecentCalls } from '../../../src/features/workbench/browser/data/add-recent-calls';
import { formatLeader } from '../../../src/features/workbench/browser/data/format-leader';
import { listMembers } from '../../../src/features/workbench/cli/team-members';
import type { RecentCall } from '../../../src/features/workbench/member-api';
import { defineTask, defineTeam, modelAgent } from '../../../src/index';
import { teamHash } from '../../../src/workers/hashes/team-hash';
import { agent } from '../../support/agents';

type Layout = {
  nodes: { left: number; top: number }[];
  edges: unknown[];
  nodeWidth: number;
  nodeHeight: number;
};
// The types of its library work only with the browser's tsconfig.json.
const { layoutTeam } = jest.requireActual<{ layoutTeam: (members: unknown) => Layout }>(
  '../../../src/features/workbench/browser/data/team-layout',
);

const BASE = { description: 'Works', instructions: 'Work.', model: 'openai/gpt-6-luna' };
const input = z.object({});
const tool = { description: 'A tool', input, run: () => 'secret' };

const bank = agent('bank', () => 'paid', {
  compensate: () => undefined,
  policy: { breaker: { key: 'payments' }, onOpen: { fallback: 'desk' } },
});
const audit = defineTask({ name: 'audit', description: 'Audits', input, run: async () => 'done' });
const desk = modelAgent({
  ...BASE,
  name: 'desk',
  handoffs: ['lead'],
  agents: [{ agent: bank, background: true }],
});
const lead = modelAgent({
  ...BASE,
  name: 'lead',
  model: [createOpenAI({ apiKey: 'secret', headers: { key: 'secret' } })('gpt-6-luna'), 'openai/spare'],
  providerOptions: { openai: { user: 'secret' } },
  mcp: {
    shop: { url: 'http://127.0.0.1/secret', headers: () => ({ authorization: 'secret' }), tools: 'all' },
    disk: {
      command: 'secret',
      args: ['secret'],
      env: { KEY: 'secret' },
      tools: { list: { effect: 'read' } },
    },
  },
  tools: {
    book: { ...tool, approval: true, compensate: () => undefined },
    mail: { ...tool, approval: () => false },
  },
  agents: [{ agent: bank, approval: true }, audit],
  handoffs: [desk],
  calls: { book: 1, mail: { max: 2 } },
});
const wrapped = modelAgent({
  name: 'wrapped',
  rights: { send: {} },
  description: 'Works',
  agent: new ToolLoopAgent({
    model: createOpenAI({ apiKey: 'secret' })('gpt-6-luna'),
    headers: { authorization: 'secret' },
    tools: { send: { inputSchema: input, needsApproval: () => true, execute: () => 'secret' } },
  }),
});
const { agents } = defineTeam({ agents: [lead, wrapped], tasks: [audit] });

test('the members have their delegates, handoffs and fallbacks, and no steps of tools or jobs', () => {
  const entries = listMembers(agents).map(({ id, links }) => [
    id,
    links.map(({ kind, to }) => `${kind} ${to}`),
  ]);
  expect(Object.fromEntries(entries)).toEqual({
    lead: ['delegate bank', 'delegate task:audit', 'handoff desk'],
    wrapped: [],
    bank: ['fallback desk'],
    desk: ['delegate bank', 'handoff lead'],
    'task:audit': [],
  });
});

test('a member has its required calls, approvals, undos and breakers', () => {
  expect(Object.fromEntries(listMembers(agents).map((one) => [one.id, one]))).toMatchObject({
    lead: {
      calls: [
        { name: 'book', range: 'exactly 1' },
        { name: 'mail', range: 'at most 2' },
      ],
      approvals: [
        { name: 'book', when: 'always' },
        { name: 'mail', when: 'byRule' },
        { name: 'shop_*', when: 'afterUntrusted' },
        { name: 'bank', when: 'always' },
      ],
      undoableTools: ['book'],
      breakers: ['openai/gpt-6-luna', 'openai/spare'],
    },
    wrapped: { approvals: [{ name: 'send', when: 'byRule' }] },
    bank: { canUndo: true, breakers: ['payments'] },
  });
});

test('the members have no keys, headers or MCP settings', () => {
  expect(JSON.stringify(listMembers(agents))).not.toContain('secret');
});

test('listing the members keeps the hash of the team', () => {
  const team = defineTeam({
    agents: [modelAgent({ ...BASE, name: 'fresh', agents: [lead] })],
    tasks: [audit],
  });
  const before = teamHash(team.agents);
  listMembers(team.agents);
  expect(teamHash(team.agents)).toBe(before);
});

test('a fallback outside the configuration is marked as missing', () => {
  expect(listMembers([bank])).toMatchObject([{ id: 'bank' }, { id: 'desk', kind: 'missing' }]);
});

test.each([
  [2, 1, 1],
  [30, 0, 0],
  [30, 1, 30],
  [30, 29, 0],
])('a ring of %i agents with %i handoffs each has %i lines, and no nodes overlap', (size, reach, lines) => {
  const names = Array.from({ length: size }, (_, index) => (index === 0 ? 'constructor' : `agent-${index}`));
  const ring = names.map((name, index) =>
    modelAgent({ ...BASE, name, handoffs: [...names, ...names].slice(index + 1, index + 1 + reach) }),
  );
  const { nodes, edges, nodeWidth, nodeHeight } = layoutTeam(listMembers(ring));
  expect(nodes).toHaveLength(size);
  expect(edges).toHaveLength(lines);
  for (const node of nodes) {
    const touching = nodes.filter(
      ({ left, top }) => Math.abs(left - node.left) < nodeWidth && Math.abs(top - node.top) < nodeHeight,
    );
    expect(touching).toEqual([node]);
  }
});

test("only the leader's agents are marked", () => {
  const names = ['planner', 'assigner', 'arbiter', 'aggregator'];
  const members = listMembers([...names, 'writer'].map((name) => agent(name, () => null)));
  expect(members.filter(({ isLeaderAgent }) => isLeaderAgent).map(({ id }) => id)).toEqual(names);
});

const callOf = (task: string, name: string): RecentCall => ({
  from: { kind: 'task', name: task },
  to: { kind: 'agent', name },
});

test('recent calls add their tasks, and the agents that the configuration lacks', () => {
  const calls = [callOf('audit', 'audit'), callOf('audit', 'remote')];
  const links = ['audit', 'remote'].map((to) => ({ kind: 'recent', to }));
  expect(addRecentCalls(listMembers([agent('audit', () => null)]), calls, [audit])).toMatchObject([
    { id: 'audit', kind: 'agent', links: [] },
    { id: 'task:audit', kind: 'task', description: 'Audits', links },
    { id: 'remote', kind: 'missing' },
  ]);
});

test('too many recent calls leave the lines of the configuration', () => {
  const calls = Array.from({ length: 120 }, (_, index) =>
    callOf(`task-${index % 10}`, `agent-${index >> 2}`),
  );
  const countLines = (count: number): number =>
    layoutTeam(addRecentCalls(listMembers([bank]), calls.slice(0, count), [])).edges.length;
  expect([countLines(30), countLines(120)]).toEqual([31, 1]);
});

test('only a team that holds an election can lack a leader', () => {
  const empty = { candidates: [], past: [] };
  expect(formatLeader({ ...empty, status: 'none', term: 0, deciders: ['1@host'] }, 0)).toContain(
    'needs no election',
  );
  expect(formatLeader({ ...empty, status: 'none', term: 0 }, 0)).toBe('No election is running.');
  expect(formatLeader({ ...empty, status: 'running', term: 2 }, 0)).toContain('There is no leader.');
});

test('an election that sleeps is idle while it has a candidate', () => {
  const past = [{ term: 2, to: 0, how: 'steppedDown', reason: 'idle' }] as const;
  const candidates = [{ identity: '1@host', leads: false, age: 0 }];
  expect(formatLeader({ status: 'none', term: 2, past, candidates }, 0)).toContain('The team is idle');
  expect(formatLeader({ status: 'none', term: 2, past, candidates: [] }, 0)).toBe('No election is running.');
});
