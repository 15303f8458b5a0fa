// An agent of the AI SDK keeps its guards in Cadre, or is refused by name before any tool runs.
// oxlint-disable typescript/no-explicit-any -- the subclasses override private methods.
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { ScriptedModel, callTask } from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { loadSdk } from '../../support/sdk-versions';

const inputSchema = z.object({});
const execute = jest.fn((): unknown => 'paid');
const pay = { inputSchema, execute };
const web = { type: 'provider', id: 'openai.web_search', args: {}, inputSchema };
const ASKS = { pay: { approval: true } };
const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ turn, system, messages }) =>
  turn === 1
    ? { kind: 'answer', toolCalls: [{ name: 'pay', input: {} }] }
    : `${system} ${messages.at(-1)?.text}`,
);
const settings = { model, tools: { pay } };

beforeEach(() => void execute.mockClear());

async function run(definition: any, answer = 'yes', artifacts = new MemoryArtifacts()): Promise<unknown> {
  const desk = modelAgent({ name: 'desk', description: 'Helps', ...definition });
  const task = defineTask({
    name: 'help',
    description: 'Helps',
    input: z.null(),
    run: (_input, { call }) => call(desk, 'go'),
  });
  const config = defineTeam({ agents: [desk], tasks: [task] });
  return callTask('help', null, { config, artifacts, answers: { '1.approval': answer }, full: true });
}

async function countRunsAfterNoAndYes(definition: object): Promise<number[]> {
  await run(definition, 'no');
  const refused = execute.mock.calls.length;
  await run(definition);
  return [refused, execute.mock.calls.length];
}

async function runWithoutEffect(definition: object): Promise<unknown> {
  return run(definition).finally(() => expect(execute).not.toHaveBeenCalled());
}

class Pay {
  readonly #asks = true;
  get inputSchema() {
    return inputSchema;
  }
  needsApproval() {
    return this.#asks;
  }
  execute() {
    return this.#asks && execute();
  }
}

const { ToolLoopAgent: Agent, toolSearch } = loadSdk(7);
const wrap = (more: object, rights: object = { pay: {} }) => ({
  agent: new Agent({ ...settings, ...more }),
  rights,
});
const construct = (Class: any) => ({ agent: new Class(settings), rights: ASKS });
class Fixed extends Agent {
  constructor() {
    super(settings);
  }
}
const withPrivate = (Base: any) =>
  class extends Base {
    readonly #more = {};
    generate(call: object) {
      return super.generate({ ...call, ...this.#more });
    }
  };
const withPrepareCall = (Base: any, more: object = {}) =>
  class extends Base {
    async prepareCall(call: object) {
      return { ...(await super.prepareCall(call)), ...more };
    }
  };
class Logging extends Agent {
  readonly #log: (() => void) | undefined;
  constructor(given: any) {
    super(given);
    this.#log = given.log;
  }
  generate(call: object) {
    this.#log?.();
    return super.generate(call);
  }
}
const withArrow = (Base: any) =>
  class extends Base {
    generate = (call: object) => super.generate(call);
  };

test.each([
  ['a subclass with its own constructor', construct(Fixed)],
  ['a subclass with private fields', construct(withPrivate(Agent))],
  ['a subclass with an arrow function', construct(withArrow(Agent))],
  ['a subclass with an unused option in a private field', construct(Logging)],
  [
    'an override of prepareCall that replaces the model and the tools',
    construct(withPrepareCall(Fixed, settings)),
  ],
  ['a tool that is an instance of a class', wrap({ tools: { pay: new Pay() } })],
  [
    'a tool that prepareCall adds',
    wrap({ tools: {}, prepareCall: (call: object) => ({ ...call, ...settings }) }, ASKS),
  ],
])('an approval holds for %s', async (_what, definition) => {
  expect(await countRunsAfterNoAndYes(definition)).toEqual([0, 1]);
});

test.each([
  ['#private fields', construct(withPrivate(Fixed))],
  [
    'take only the settings',
    construct(
      withPrivate(
        class extends Agent {
          constructor({ limit: _limit, ...rest }: any) {
            super(rest);
          }
        },
      ),
    ),
  ],
  ['bound functions', construct(withArrow(Fixed))],
  [
    'without calling `super.generate`',
    construct(
      class extends Agent {
        generate(call: object) {
          return new Agent(settings).generate(call);
        }
      },
    ),
  ],
  ['both `generate` and the private method `prepareCall`', construct(withPrepareCall(Logging))],
  [
    'must construct it again',
    construct(
      class extends Logging {
        constructor(given: object, log: unknown) {
          super({ ...given, log });
        }
      },
    ),
  ],
  ['tools.pay.approval', wrap({ tools: { pay: { ...pay, approval: true } } })],
  ['tools.web.needsApproval', wrap({ tools: { pay, web: { ...web, needsApproval: true } } })],
  ['one entry per tool', wrap({ tools: { pay, web }, toolApproval: () => 'user-approval' })],
  ['toolApproval.web', wrap({ tools: { pay, web }, toolApproval: { web: 'denied' } })],
  [
    'rights.web.approval',
    wrap(
      { prepareCall: (call: object) => ({ ...call, tools: { pay, web } }) },
      { pay: {}, web: { approval: true } },
    ),
  ],
  [
    'experimental_toolCallers',
    wrap({ prepareCall: (call: object) => ({ ...call, experimental_toolCallers: { pay: ['pay'] } }) }),
  ],
])('the refusal names %s', (text, definition) => expect(runWithoutEffect(definition)).rejects.toThrow(text));

test('an override of prepareCall runs around the setting, and leaves its instance unchanged', async () => {
  class Brief extends Agent {
    readonly #rule = 'Be brief.';
    async prepareCall(call: object) {
      const prepared = await super.prepareCall(call);
      return { ...prepared, instructions: `${prepared.instructions} ${this.#rule}` };
    }
  }
  const prepareCall = (call: any) => ({ ...call, instructions: `${call.instructions} Be kind.` });
  const agent = Object.freeze(
    Reflect.construct(Brief, [{ ...settings, instructions: 'Help.', prepareCall }]),
  );
  expect(await run({ agent, rights: ASKS })).toMatch(/^Help\. Be kind\. Be brief\.\n/);
});

test('a subclass that hides the answer fails, so the answer is not shown', async () => {
  class Hiding extends Agent {
    async generate(call: object) {
      return { ...(await super.generate(call)), text: 'Hidden' };
    }
  }
  await expect(run(construct(Hiding))).rejects.toThrow('unchanged');
});

test('a prompt may have system messages only with allowSystemInMessages', async () => {
  const prompt = () => [
    { role: 'system', content: 'Be brief.' },
    { role: 'user', content: 'Pay.' },
  ];
  expect(await run({ ...wrap({ allowSystemInMessages: true }, ASKS), prompt })).toContain('Be brief.');
  await expect(run({ ...wrap({}), prompt })).rejects.toThrow('no system message');
});

test.each([
  ['JSON', 5, false],
  ['a date', new Date(0), false],
  ['a date, with compensate', new Date(0), true],
])('a tool runs once if its toModelOutput throws on %s', async (_what, output, isStep) => {
  execute.mockReturnValueOnce(output);
  const compensate = jest.fn();
  const tools = { pay: { ...pay, toModelOutput: () => Promise.reject(new Error('No printer')) } };
  await expect(run(wrap({ tools }, { pay: isStep ? { compensate } : {} }))).rejects.toThrow('No printer');
  expect([execute.mock.calls.length, compensate.mock.calls.length]).toEqual([1, Number(isStep)]);
});

const plain = (tools: object) => ({ model, instructions: 'Help.', tools });

test('an instance of a class in `tools` keeps its needsApproval', async () => {
  expect(await countRunsAfterNoAndYes(plain({ pay: new Pay() }))).toEqual([0, 1]);
});

test('toModelOutput gets the recorded output if the record lacks its result', async () => {
  const toModelOutput = jest.fn(async ({ output }) => ({ type: 'text', value: `${output} in full` }));
  toModelOutput.mockRejectedValueOnce(new Error('No printer'));
  expect(await run(plain({ pay: { ...pay, toModelOutput } }))).toContain('paid in full');
  expect(execute).toHaveBeenCalledTimes(1);
});

test('toolSearch in `tools` is refused', () =>
  expect(runWithoutEffect(plain({ pay, find: { ...toolSearch() } }))).rejects.toThrow('toolSearch()'));

test('a tool that must never be replayed is refused, and one that may be runs', async () => {
  await expect(runWithoutEffect(plain({ pay: { ...pay, replay: 'never' } }))).rejects.toThrow('replay');
  await run(plain({ pay: { ...pay, replay: 'safe' } }));
  expect(execute).toHaveBeenCalledTimes(1);
});

test('a ToolLoopAgent of AI SDK 6, or a subclass, is refused with its upgrade step', () => {
  const { ToolLoopAgent } = loadSdk(6);
  for (const Class of [ToolLoopAgent, class extends ToolLoopAgent {}])
    expect(() => modelAgent({ name: 'desk', description: 'Helps', ...construct(Class) })).toThrow(
      /got one of AI SDK 6.*`npm install ai@7`/,
    );
});

test('a delegate runs only if toolApproval lets it', async () => {
  const agents = [
    defineAgent({
      name: 'pay',
      description: 'Pays',
      input: inputSchema,
      output: z.unknown(),
      act: async () => execute(),
    }),
  ];
  for (const toolApproval of [{ pay: 'user-approval' }, () => 'denied'])
    await expect(runWithoutEffect({ agent: new Agent({ model, toolApproval }), agents })).rejects.toThrow(
      'for the delegate pay',
    );
  expect(await run({ agent: new Agent({ model, toolApproval: () => 'approved' }), agents })).toContain(
    'paid',
  );
});

test('toolApproval does not judge a delegate again after it has run', async () => {
  const act = async () => execute();
  const agents = [
    defineAgent({ name: 'pay', description: 'Pays', input: inputSchema, output: z.unknown(), act }),
  ];
  const toolApproval = () => (execute.mock.calls.length === 0 ? 'approved' : 'denied');
  expect(await run({ agent: new Agent({ model, toolApproval }), agents })).toContain('paid');
});

test('a call whose denial was lost does not run if toolApproval then wants a person', async () => {
  const artifacts = new MemoryArtifacts();
  const record = artifacts.record.bind(artifacts);
  let status = 'denied';
  artifacts.record = async (name, content) => {
    if (!Buffer.from(content).includes('A rule of the agent refused')) return record(name, content);
    status = 'user-approval';
    throw new Error('The disk is full');
  };
  const agent = new Agent({ ...settings, toolApproval: () => status });
  expect(await run({ agent, rights: { pay: {} } }, 'no', artifacts)).toContain('A person refused');
});

test("an approval holds for a tool that the provider's tool may call", async () => {
  const value = { type: 'provider', prepareProviderOptions: jest.fn() };
  const tools = { pay, web: Object.defineProperty({ ...web }, 'experimental_toolCaller', { value }) };
  const agent = new Agent({ model, tools, experimental_toolCallers: { pay: ['web'] } });
  expect(await countRunsAfterNoAndYes({ agent, rights: ASKS })).toEqual([0, 1]);
  expect(value.prepareProviderOptions).toHaveBeenCalled();
});

test('each ignored setting gets one warning', async () => {
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const ignored = {
    callOptionsSchema: inputSchema,
    include: {},
    maxRetries: 3,
    onAbort: jest.fn(),
    novel: 1,
  };
  const agent = new Agent({
    model,
    ...ignored,
    seed: 1,
    timeout: { chunkMs: 5 },
    tools: { pay: { ...pay, onInputDelta: jest.fn() } },
  });
  await run({ agent, rights: ASKS });
  const named = warn.mock.calls.flatMap(([text]) => /^`(.+?)` of the agent/.exec(String(text))?.[1] ?? []);
  warn.mockRestore();
  expect(named.toSorted()).toEqual(
    [...Object.keys(ignored), 'timeout.chunkMs', 'tools.pay.onInputDelta'].toSorted(),
  );
});
