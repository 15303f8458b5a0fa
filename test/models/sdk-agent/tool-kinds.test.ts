// Each setting of a ToolLoopAgent that concerns tools holds for each kind of tool, or is refused by name.
// oxlint-disable typescript/no-explicit-any -- the generated settings have no common type.
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { anthropic } from '@ai-sdk/anthropic';
import { ApplicationFailure } from '@temporalio/common';
import { ToolLoopAgent } from 'ai';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { callTask } from '../../../src/testing';

const KINDS = ['ordinary', 'approved', 'retried', 'compensated', 'delegate'] as const;
type Kind = (typeof KINDS)[number];
type Work = (input: any, options: any) => unknown;

const COMMON = { name: 'desk', description: 'Helps' };
const inputSchema = z.object({ n: z.number() });
const RIGHTS = { effect: 'read', trusted: true } as const;
const ANSWERS = { '1.approval': 'yes', '2.approval': 'yes' };

/** Returns a model that makes `calls` in its first answer, and then answers with their results. */
function makeModel(calls: readonly (readonly [name: string, n: unknown])[]): any {
  const doGenerate = async ({ prompt }: any) => {
    const results = prompt.find(({ role }: any) => role === 'tool')?.content;
    const toolCalls = calls.map(([toolName, n], index) => ({
      type: 'tool-call',
      toolCallId: `call-${index}`,
      toolName,
      input: JSON.stringify({ n }),
    }));
    return {
      content: results ? [{ type: 'text', text: JSON.stringify(results) }] : toolCalls,
      finishReason: { unified: results ? 'stop' : 'tool-calls' },
      usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } },
      warnings: [],
    };
  };
  return { specificationVersion: 'v4', provider: 'own', modelId: 'one', supportedUrls: {}, doGenerate };
}

async function runTask(definition: any): Promise<unknown> {
  const desk = modelAgent({ ...COMMON, ...definition });
  const task = defineTask({
    ...COMMON,
    name: 'help',
    input: z.null(),
    run: (_input, { call }) => call(desk, 'go'),
  });
  const config = defineTeam({ agents: [desk], tasks: [task] });
  return callTask('help', null, { config, answers: ANSWERS, full: true });
}

/** Runs an agent whose tool `work` is of the given kind. */
function runKind(kind: Kind, settings: object, work: Work): Promise<unknown> {
  const model = makeModel([['work', 1]]);
  if (kind === 'delegate') {
    const act = async (input: unknown) => work(input, {});
    const delegate = defineAgent({ ...COMMON, name: 'work', input: inputSchema, output: z.unknown(), act });
    return runTask({ agent: new ToolLoopAgent({ model, ...settings }), agents: [delegate] });
  }
  let isLost = kind === 'retried';
  const execute: Work = (input, options) => {
    if (!isLost) return work(input, options);
    isLost = false;
    throw ApplicationFailure.retryable('Lost');
  };
  const step = kind === 'compensated' && { compensate: () => undefined };
  return runTask({
    agent: new ToolLoopAgent({ model, tools: { work: { inputSchema, execute } }, ...settings }),
    rights: { work: { ...RIGHTS, approval: kind === 'approved', ...step } },
  });
}

interface Row {
  readonly settings: object;
  /** Runs the agent, and throws unless the setting has held. */
  readonly check: (run: (work: Work, more?: object) => Promise<unknown>) => Promise<void>;
  /** The kinds for which the setting is refused. */
  readonly refusedFor?: readonly Kind[];
}

const TWO_CALLS = () => ({
  model: makeModel([
    ['work', 1],
    ['work', 2],
  ]),
});
const SANDBOX = { description: 'A sandbox' };
const SEPARATE = ['compensated', 'delegate'] as const;

/** Checks the input and the options of the one call. */
const receives =
  (input: object, options: object = {}): Row['check'] =>
  async (run) => {
    const work = jest.fn(() => 'done');
    await run(work);
    expect(work.mock.calls).toMatchObject([[input, options]]);
  };

const stopsTool: Row['check'] = async (run) => {
  const work: Work = async (_input, { abortSignal }) => {
    if (!abortSignal.aborted) await once(abortSignal, 'abort');
    return abortSignal.reason.name;
  };
  expect(await run(work)).toContain('TimeoutError');
};

const ROWS: Readonly<Record<string, Row>> = {
  'timeout.toolMs': { settings: { timeout: { toolMs: 10 } }, check: stopsTool, refusedFor: ['delegate'] },
  'timeout.tools.workMs': {
    settings: { timeout: { tools: { workMs: 10 } } },
    check: stopsTool,
    refusedFor: ['delegate'],
  },
  'timeout.stepMs': { settings: { timeout: { stepMs: 300 } }, check: stopsTool, refusedFor: SEPARATE },
  'timeout.totalMs': { settings: { timeout: { totalMs: 300 } }, check: stopsTool, refusedFor: SEPARATE },
  toolCallConcurrency: {
    settings: { toolCallConcurrency: 1 },
    async check(run) {
      const events: string[] = [];
      const work: Work = async ({ n }) => {
        events.push(`start ${n}`);
        // The other call must not start meanwhile.
        await delay(30);
        return events.push(`end ${n}`);
      };
      await run(work, TWO_CALLS());
      expect(events).toEqual(['start 1', 'end 1', 'start 2', 'end 2']);
    },
  },
  activeTools: {
    settings: { prepareStep: () => ({ activeTools: [] }) },
    async check(run) {
      const work = jest.fn();
      // The failed call of a delegate also fails its agent.
      expect(await run(work).catch(String)).toContain('unavailable tool');
      expect(work).not.toHaveBeenCalled();
    },
  },
  toolApproval: {
    settings: { toolApproval: { work: 'denied' } },
    refusedFor: ['delegate'],
    check: async (run) => expect(await run(() => 'done')).toContain('A rule of the agent refused'),
  },
  experimental_refineToolInput: {
    settings: { experimental_refineToolInput: { work: () => ({ n: 5 }) } },
    check: receives({ n: 5 }),
  },
  repairToolCall: {
    settings: { repairToolCall: ({ toolCall }: any) => ({ ...toolCall, input: '{"n":7}' }) },
    check: (run) => receives({ n: 7 })((work) => run(work, { model: makeModel([['work', 'seven']]) })),
  },
  listeners: {
    settings: {},
    async check(run) {
      const [onToolExecutionStart, onToolExecutionEnd] = [jest.fn(), jest.fn()];
      await run(() => 'done', { onToolExecutionStart, onToolExecutionEnd });
      expect([onToolExecutionStart, onToolExecutionEnd].map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
    },
  },
};

/** A delegate has no `execute` that could read these. */
const CONTEXT_ROWS: Readonly<Record<string, Row>> = {
  'toolsContext.work': {
    settings: { toolsContext: { work: { key: 'one' } } },
    check: receives({ n: 1 }, { context: { key: 'one' } }),
    refusedFor: ['compensated'],
  },
  experimental_sandbox: {
    settings: { prepareStep: () => ({ experimental_sandbox: SANDBOX }) },
    check: receives({ n: 1 }, { experimental_sandbox: SANDBOX }),
    refusedFor: ['compensated'],
  },
};

describe.each(KINDS)('a tool of the kind "%s"', (kind) => {
  const rows = Object.entries({ ...ROWS, ...(kind !== 'delegate' && CONTEXT_ROWS) });
  const isRefused = ([, { refusedFor = [] }]: [string, Row]): boolean => refusedFor.includes(kind);

  test.each(rows.filter((row) => !isRefused(row)))('follows %s', async (_name, { settings, check }) => {
    expect.hasAssertions();
    await check((work, more) => runKind(kind, { ...settings, ...more }, work));
  });

  for (const [name, { settings }] of rows.filter(isRefused))
    test(`refuses ${name} before it runs`, async () => {
      const work = jest.fn();
      await expect(runKind(kind, settings, work)).rejects.toThrow(`\`${name}\``);
      expect(work).not.toHaveBeenCalled();
    });
});

test('the time limit of a write tool does not count its wait for an earlier write', async () => {
  const execute: Work = async ({ n }, { abortSignal }) => {
    const isAborted: unknown = abortSignal.aborted;
    if (n === 1) await once(abortSignal, 'abort').then(() => delay(20));
    return isAborted ? 'too late' : 'in time';
  };
  const agent = new ToolLoopAgent({
    ...TWO_CALLS(),
    tools: { work: { inputSchema, execute } },
    timeout: { toolMs: 10 },
  });
  expect(await runTask({ agent, rights: { work: { trusted: true } } })).toMatch(/in time.*in time/);
});

test('`prepareCall` cannot change the time limit of a tool with `compensate`', () => {
  const prepareCall = (call: object) => ({ ...call, timeout: { toolMs: 10 } });
  return expect(runKind('compensated', { prepareCall }, jest.fn())).rejects.toThrow('`timeout.toolMs`');
});

test('a time limit that cannot hold is refused at the definition, before a task can fail for it', () => {
  const define = (settings: object, more: object) => () =>
    modelAgent({
      ...COMMON,
      agent: new ToolLoopAgent({ ...TWO_CALLS(), timeout: 1000, ...settings }),
      ...more,
    });
  const tools = { work: { inputSchema, execute: jest.fn() } };
  const helper = defineAgent({
    ...COMMON,
    name: 'helper',
    input: inputSchema,
    output: z.null(),
    act: () => null,
  });
  expect(define({ tools }, { rights: { work: { compensate: jest.fn() } } })).toThrow('cannot stop work');
  expect(define({}, { agents: [helper] })).toThrow('cannot stop helper');
  expect(define({}, { workspace: true })).toThrow('`timeout`');
});

test('a handoff is free of the time limits', async () => {
  const next = defineAgent({
    ...COMMON,
    name: 'next',
    input: inputSchema,
    output: z.string(),
    act: () => 'Taken.',
  });
  const timeout = { toolMs: 1, totalMs: 100_000 };
  const agent = new ToolLoopAgent({ model: makeModel([['transfer_to_next', 1]]), timeout });
  expect(await runTask({ agent, handoffs: [next] })).toBe('Taken.');
});

test('`toolCallConcurrency` is refused next to a tool of the browser', () => {
  const agent = new ToolLoopAgent({
    model: makeModel([]),
    tools: { pick: { inputSchema } },
    toolCallConcurrency: 1,
  });
  return expect(runTask({ agent })).rejects.toThrow('`toolCallConcurrency`');
});

test("a provider's tool that runs other tools in the background is refused", async () => {
  const settings: any = { model: makeModel([]), tools: { wait: anthropic.tools.wait_20261101({}) } };
  for (const definition of [
    { ...settings, instructions: 'Help.' },
    { agent: new ToolLoopAgent(settings), rights: { wait: {} } },
  ])
    await expect(runTask(definition)).rejects.toThrow('`tools.wait`');
});
