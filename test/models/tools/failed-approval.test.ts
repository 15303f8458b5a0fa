// An approval function throws. The tool has not run then, and neither the records nor other agents may suggest that it has.
import { z } from 'zod';
import { type AgentContext, defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { idempotencyKey } from '../../../src/core/attempt/envelope';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { CallJournal } from '../../../src/storage/calls/call-journal';
import { readWrites } from '../../../src/storage/calls/read-writes';
import { callTask } from '../../../src/testing';
import { TEST_ROOT, callAgent } from '../../../src/testing/call-agent';
import { Gates } from '../../support/gates';
import { TemporaryFolder } from '../../support/temporary-folder';
import { modelOfFile } from '../scripted';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const input = z.object({});
const MESSAGE = 'no limits found';
const approval = () => Promise.reject(new Error(MESSAGE));

let ran: string[];
beforeEach(() => {
  ran = [];
  model.calls.length = 0;
  model.becomes(({ system, turn }) => {
    const name = system.startsWith('lead') ? 'payer' : 'pay';
    return turn === 1 ? { kind: 'answer', toolCalls: [{ name, input: {} }] } : 'done';
  });
});

const pay = { description: 'Pays', input, trusted: true, run: () => ran.push('pay') };
const common = (name: string) =>
  ({ name, description: name, instructions: name, model: 'openai/gpt-6-luna', trusted: true }) as const;
const codeAgent = (act: (context: AgentContext) => Promise<unknown>) =>
  defineAgent({
    name: 'payer',
    description: 'Pays',
    input,
    output: z.unknown(),
    act: (_, context) => act(context),
  });

/** Parts of the records that say that the tool `pay` is about to run, and that it has not. */
const RECORDS = { entry: '"kind":"tool","name":"pay"', mark: '"neverBegun"' };

/**
 * Holds the first record that contains `text`, until many turns of I/O after the approval function has failed. Then it
 * rejects with `failure`, if there is one.
 */
class SlowStore extends FileArtifactStore {
  readonly unfinished = new Set<string>();
  private readonly gates = new Gates();
  readonly holding = this.gates.pass('holding');
  private hasHeld = false;

  constructor(
    private readonly text: string,
    private readonly failure?: Error,
  ) {
    super(folder.path);
  }

  override async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    this.unfinished.add(name);
    try {
      if (!this.hasHeld && Buffer.from(content).includes(this.text)) await this.hold();
      return await super.record(name, content);
    } finally {
      this.unfinished.delete(name);
      if (name.includes('.unpaid-')) this.gates.open('approvalFailed');
    }
  }

  private async hold(): Promise<void> {
    this.hasHeld = true;
    await this.gates.pass('approvalFailed');
    this.gates.open('holding');
    for (let turn = 0; turn < 30; turn += 1) await super.record(`turn-${turn}`, Buffer.from('x'));
    if (this.failure !== undefined) throw this.failure;
  }
}

describe.each([
  ['a model agent', () => modelAgent({ ...common('payer'), input, tools: { pay: { ...pay, approval } } })],
  ['context.tool', () => codeAgent((context) => context.tool('pay', pay.run, { approval })({}))],
])('with %s', (_path, makeAgent) => {
  test.each(Object.entries(RECORDS))("the attempt waits for the tool's %s", async (_record, text) => {
    const artifacts = new SlowStore(text);
    await expect(callAgent(makeAgent(), {}, { artifacts })).rejects.toThrow(MESSAGE);
    expect([...artifacts.unfinished]).toEqual([]);

    const action = idempotencyKey({ root: TEST_ROOT, step: 'step', kind: 'act' });
    const journal = new CallJournal(artifacts, action, 'payer');
    expect(await readWrites(journal, 'payer')).toEqual([]);
    expect(journal.begun.map(({ name }) => name)).toContain('pay');
    expect(ran).toEqual([]);
  });
});

describe('a framework that catches errors', () => {
  test('fails if two approval functions throw', async () => {
    const agent = codeAgent((context) => {
      const call = context.tool('pay', pay.run, { approval });
      return Promise.all([call({ usd: 1 }), call({ usd: 2 })]).catch(String);
    });
    await expect(callAgent(agent, {}, { artifacts: new SlowStore(RECORDS.mark) })).rejects.toThrow(MESSAGE);
  });

  test('fails if the store then fails too', async () => {
    const artifacts = new SlowStore(RECORDS.entry, new Error('the disk is broken'));
    const agent = codeAgent((context) => context.tool('pay', pay.run, { approval })({}).catch(String));
    await expect(callAgent(agent, {}, { artifacts })).rejects.toThrow(MESSAGE);
  });

  test('fails if a deployment has added the function after the call was recorded', async () => {
    const artifacts = new FileArtifactStore(folder.path);
    const before = codeAgent((context) => context.tool('pay', pay.run)({}));
    const after = codeAgent((context) => context.tool('pay', pay.run, { approval })({}).catch(String));
    await callAgent(before, {}, { artifacts });
    await expect(callAgent(after, {}, { artifacts, attempt: 2 })).rejects.toThrow(MESSAGE);
    expect(ran).toEqual(['pay']);
  });

  test('cannot start another tool while the attempt waits for the store', async () => {
    const artifacts = new SlowStore(RECORDS.mark);
    const agent = codeAgent((context) => {
      const mail = context.tool('mail', () => ran.push('mail'));
      const paying = context.tool('pay', pay.run, { approval })({});
      return Promise.allSettled([paying, artifacts.holding.then(() => mail({}))]);
    });
    await expect(callAgent(agent, {}, { artifacts })).rejects.toThrow(MESSAGE);
    expect(ran).toEqual([]);
  });
});

describe.each([
  ['a write tool', pay],
  ['a tool with `compensate`', { ...pay, compensate: () => undefined }],
])('in a team, %s', (_kind, tool) => {
  type Agents = ReturnType<typeof modelAgent>[];

  /** Runs a task that calls the first agent. */
  function runTeam(...agents: Agents) {
    const task = defineTask({
      name: 'order',
      description: 'Pays an order',
      input,
      run: (_, { call }) => call(agents[0] as Agents[number], {}),
    });
    return callTask('order', {}, { config: defineTeam({ agents, tasks: [task] }), full: true });
  }

  test('is not reported to the caller as a write that may have happened', async () => {
    const payer = modelAgent({ ...common('payer'), input, tools: { pay: { ...tool, approval } } });
    const lead = modelAgent({ ...common('lead'), input, agents: [{ agent: payer, onFailure: 'return' }] });
    await runTeam(lead, payer);
    const report = model.calls.at(-1)?.request.messages.at(-1)?.text;
    expect(report).toContain(MESSAGE);
    expect(report).not.toContain('may have had an effect');
    expect(ran).toEqual([]);
  });

  test('runs once in the agent that takes over', async () => {
    const shared = { input, skills: ['pay'], calls: { pay: { min: 1, max: 1 } } };
    const payer = modelAgent({ ...common('payer'), ...shared, tools: { pay: { ...tool, approval } } });
    const deputy = modelAgent({ ...common('deputy'), ...shared, tools: { pay: tool } });
    await runTeam(payer, deputy);
    expect(ran).toEqual(['pay']);
  });
});
