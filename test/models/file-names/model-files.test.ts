import { z } from 'zod';
import example from '../../../examples/patterns/invoice';
import { defineTask, file, modelAgent } from '../../../src';
import { callTask } from '../../../src/testing';
import { modelOfFile } from '../scripted';
import { PDF, png } from './samples';

const model = modelOfFile();
const input = z.object({ scan: file() });
const INVOICE = { seller: 'Lamps', total: 40 };

beforeEach(() => {
  process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
  model.calls.length = 0;
  model.becomes(() => ({ kind: 'answer', output: INVOICE }));
});

const sentFiles = () => model.calls.map(({ request }) => request.messages.flatMap(({ files = [] }) => files));

function read(reader: ReturnType<typeof modelAgent<z.output<typeof input>>>): Promise<unknown> {
  const task = defineTask({
    name: 'read',
    description: 'Reads',
    input,
    run: (one, { call }) => call(reader, one),
  });
  const config = { agents: [reader], tasks: [task] };
  return callTask('read', { scan: new File([png()], 'a.png') }, { config, full: true });
}

test.each([
  ['openai/gpt-6-luna', 'image/png', png()],
  ['openai/gpt-6-luna', 'application/pdf', PDF],
  ['anthropic/claude-haiku-4-5', 'image/png', png()],
  ['anthropic/claude-haiku-4-5', 'application/pdf', PDF],
])('%s gets a file of type %s', async (name, mediaType, content) => {
  process.env['CADRE_MODEL'] = name;
  expect(await callTask('invoice', { scan: new File([content], 'march') }, { config: example })).toEqual(
    INVOICE,
  );
  expect(sentFiles()).toMatchObject([[{ mediaType, data: content }]]);
});

test('an image of 2 MB fits into a budget of 25 cents', async () => {
  const scan = new File([png(2_000_000)], 'march.png');
  expect(await callTask('invoice', { scan }, { config: example, budget: { money: 0.25 } })).toEqual(INVOICE);
});

test.each([
  ['a part', ({ scan }: z.output<typeof input>) => [scan, { type: 'text', text: 'Total?' } as const]],
  ['a message', ({ scan }: z.output<typeof input>) => [{ role: 'user', content: [scan] } as const]],
])('`prompt` takes a file as %s, and a retry pays no call again', async (_title, prompt) => {
  const look = { description: 'Looks', input: z.object({}), effect: 'read', run: () => 'seen' } as const;
  const reader = modelAgent({
    name: 'reader',
    description: 'd',
    instructions: 'Read.',
    input,
    prompt,
    tools: { look },
  });
  model.becomes(({ call }) => {
    if (call === 1) return { kind: 'answer', toolCalls: [{ name: 'look', input: {} }] };
    return call === 2 ? { kind: 'error', status: 500 } : 'forty';
  });
  expect(await read(reader)).toBe('forty');
  expect(model.calls.map(({ request }) => request.turn)).toEqual([1, 2, 2]);
  expect(sentFiles()).toMatchObject([[{ data: png() }], [{ data: png() }], [{ data: png() }]]);
});

describe('another agent', () => {
  const common = { description: 'd', instructions: 'Read.' };
  const isFile = [{ mediaType: 'image/png', data: png() }];
  /** Returns the reference to the file, as a model copies it from its prompt. */
  const copied = (prompt = ''): unknown => JSON.parse(/\{"scan":.*?\}\}/.exec(prompt)?.[0] ?? '{}');

  test.each([
    ['without an input', {}],
    ['with a prompt function', { prompt: () => 'Total?' }],
    ['with a file field, once', { input }],
  ])('gets the file after a handoff %s', async (_title, fields) => {
    const last = modelAgent({ ...common, name: 'last' });
    const next = modelAgent({ ...common, name: 'next', handoffs: [last], ...fields });
    model.becomes(({ tools: [tool], messages }) => {
      const given = tool?.name === 'transfer_to_next' && 'input' in fields ? copied(messages[0]?.text) : {};
      return tool === undefined
        ? 'forty'
        : { kind: 'answer', toolCalls: [{ name: tool.name, input: given }] };
    });
    expect(await read(modelAgent({ ...common, name: 'reader', input, handoffs: [next] }))).toBe('forty');
    expect(sentFiles()).toMatchObject([isFile, isFile, isFile]);
  });

  test('gets the file as a delegate with a file field', async () => {
    const expert = modelAgent({ ...common, name: 'expert', input });
    model.becomes(({ tools, turn, messages }) =>
      tools.length === 0 || turn > 1
        ? 'forty'
        : { kind: 'answer', toolCalls: [{ name: 'expert', input: copied(messages[0]?.text) }] },
    );
    expect(await read(modelAgent({ ...common, name: 'reader', input, agents: [expert] }))).toBe('forty');
    expect(sentFiles()).toMatchObject([isFile, isFile, isFile]);
  });
});
