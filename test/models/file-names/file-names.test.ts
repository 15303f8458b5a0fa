// A model passes files by name. `attachments.system.test.ts` covers chats, and `cassette.test.ts` earlier recordings.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type FilePart, type ModelMessage, ToolLoopAgent, tool } from 'ai';
import { z } from 'zod';
import {
  type Agent,
  type StoredFile,
  defineTask,
  defineTeam,
  file,
  modelAgent,
  storeFile,
} from '../../../src';
import { CadreError } from '../../../src/core/errors/failures';
import { findReferences, nameFile } from '../../../src/models/file-names/find-files';
import { listPassableFiles } from '../../../src/models/file-names/summary-files';
import { summarise } from '../../../src/models/loop/summary';
import { openModel } from '../../../src/models/providers/providers';
import { PUT_OWNED } from '../../../src/storage/copies/owned-store';
import { type Script, callAgent, callTask } from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { png as screenshot } from '../pictures/png';
import { tools } from '../pictures/screen';
import { modelOfFile } from '../scripted';
import { png } from './samples';

const model = modelOfFile();
const common = { name: 'desk', description: 'For tests', model: 'openai/gpt-6-luna', instructions: 'Help.' };
const onePhoto = z.object({ photo: file() });
const received: unknown[] = [];
let artifacts: MemoryArtifacts;
let dent: StoredFile;
/** Another picture with the same name. */
let twin: StoredFile;

beforeEach(async () => {
  artifacts = new MemoryArtifacts();
  dent = await storeFile(artifacts, new File([png(100)], 'dent.png'));
  twin = await storeFile(artifacts, new File([png(200)], 'dent.png'));
  received.length = 0;
  model.calls.length = 0;
});

const lastMessages = () => model.calls.at(-1)?.request.messages ?? [];
const receive = (input: unknown): number => received.push(input);

/** The model makes one call per answer, and then repeats the last result. */
function callInOrder(...calls: [name: string, input: unknown][]): Script {
  return ({ turn, messages }) => {
    const [name, input] = calls[turn - 1] ?? [];
    return name === undefined
      ? (messages.at(-1)?.text ?? '')
      : { kind: 'answer', toolCalls: [{ name, input }] };
  };
}

function makeDesk(shown: StoredFile[], input: z.ZodType = onePhoto, { approval = false, others = {} } = {}) {
  return modelAgent({
    ...common,
    prompt: () => [{ type: 'text', text: 'Look.' }, ...shown],
    tools: { keep: { description: 'Keeps', input, effect: 'read', approval, run: receive }, ...others },
  });
}

async function pass(input: unknown, desk: Agent = makeDesk([dent])): Promise<unknown> {
  model.becomes(callInOrder(['keep', input]));
  return (await callAgent(desk, 'Go', { artifacts })).output;
}

const tree: z.ZodType = z.object({ photo: file(), more: z.lazy(() => z.array(tree)) });
const tagged = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('scan'), value: file() }),
  z.object({ kind: z.literal('note'), value: z.string() }),
]);

test.each<[string, z.ZodType, (photo: unknown) => unknown]>([
  [
    'a field next to a text',
    onePhoto.extend({ title: z.string() }),
    (photo) => ({ photo, title: 'dent.png' }),
  ],
  [
    'a nested list',
    z.object({ a: z.object({ b: z.array(file().nullable()) }) }),
    (photo) => ({ a: { b: [photo, null] } }),
  ],
  [
    'a record of tuples',
    z.object({ a: z.record(z.string(), z.tuple([z.string(), file()])) }),
    (photo) => ({ a: { b: ['dent.png', photo] } }),
  ],
  ['a recursive schema', tree, (photo) => ({ photo, more: [{ photo, more: [] }] })],
  [
    'a discriminated union',
    z.object({ a: z.array(tagged) }),
    (value) => ({
      a: [
        { kind: 'scan', value },
        { kind: 'note', value: 'dent.png' },
      ],
    }),
  ],
  ['the whole input', file(), (photo) => (typeof photo === 'string' ? { name: photo } : photo)],
])('a name is resolved in %s', async (_title, schema, makeInput) => {
  await pass(makeInput('dent.png'), makeDesk([dent], schema));
  expect(received).toEqual([makeInput(dent)]);
  expect(lastMessages()[1]?.toolCalls).toMatchObject([{ input: makeInput(nameFile(dent)) }]);
});

test('a field that also takes a text resolves only a unique name', async () => {
  const schema = z.object({ items: z.array(z.union([file(), z.string()])) });
  await pass({ items: ['dent.png', nameFile(dent)] }, makeDesk([dent], schema));
  expect(received).toEqual([{ items: ['dent.png', dent] }]);
});

test('files that share a name need their unique names', async () => {
  model.becomes(callInOrder(['keep', { photo: 'dent.png' }], ['keep', { photo: nameFile(twin) }]));
  await callAgent(makeDesk([dent, twin, dent]), 'Go', { artifacts });
  expect(lastMessages()[0]?.text).toContain(`[File name: ${nameFile(twin)}]`);
  expect(lastMessages()[2]?.text).toContain(
    `Several files have the name "dent.png". Pass one of these names: ${nameFile(dent)}, ${nameFile(twin)}`,
  );
  expect(received).toEqual([{ photo: twin }]);
});

test('a full reference works, even for a file that the prompt lacks', async () => {
  await pass({ photo: twin });
  expect(received).toEqual([{ photo: twin }]);
});

test('an unknown name is a tool error, and no person is asked', async () => {
  expect(await pass({ photo: nameFile(twin) }, makeDesk([dent], onePhoto, { approval: true }))).toContain(
    `was not found. Pass one of these names: ${nameFile(dent)}`,
  );
  expect(received).toEqual([]);
});

test('an outage of the store ends the attempt, and its retry uses the recorded answer', async () => {
  jest.spyOn(artifacts, 'get').mockRejectedValueOnce(new CadreError('ArtifactsUnavailable', 'Down'));
  await expect(pass({ photo: dent }, makeDesk([]))).rejects.toThrow('Down');
  await pass({ photo: dent }, makeDesk([]));
  expect(received).toEqual([{ photo: dent }]);
  expect(model.calls).toHaveLength(2);
});

test.each(['agents', 'handoffs'])(
  'an agent in `%s` gets a named file after an invented hash',
  async (field) => {
    const expert = modelAgent({ ...common, name: 'expert', input: onePhoto });
    const desk = modelAgent({ ...common, input: onePhoto, [field]: [expert] });
    const task = defineTask({
      name: 'read',
      description: 'Reads',
      input: onePhoto,
      run: (one, { call }) => call(desk, one),
    });
    const name = field === 'agents' ? 'expert' : 'transfer_to_expert';
    const invented = { ...dent, artifact: `sha256:${'0'.repeat(64)}` };
    const script = callInOrder([name, { photo: invented }], [name, { photo: 'dent.png' }]);
    model.becomes((request) => (request.tools.length === 0 ? 'Seen.' : script(request)));
    const config = defineTeam({ agents: [desk], tasks: [task] });
    expect(await callTask('read', { photo: dent }, { config, artifacts })).toContain('Seen.');
    const [first, second, third] = model.calls.map(({ request }) => request.messages);
    expect(first?.[0]?.text).not.toContain('File name');
    expect(second?.at(-1)?.text).toContain(
      `${invented.artifact}. Pass one of these names: ${nameFile(dent)}`,
    );
    expect(third?.flatMap(({ files = [] }) => files)).toMatchObject([{ data: png(100) }]);
  },
);

test('a file in the result of a tool has a name', async () => {
  const found = { ...twin, name: 'a "b" {c}.png' };
  const find = { description: 'Finds', input: z.object({}), run: () => ({ hits: [found] }) };
  model.becomes(callInOrder(['find', {}], ['keep', { photo: found.name }]));
  await callAgent(makeDesk([], onePhoto, { others: { find } }), 'Go', { artifacts });
  expect(received).toEqual([{ photo: found }]);
});

test('a passed screenshot is stored with its task as the owner', async () => {
  const putOwned = jest.fn((content: Uint8Array) => artifacts.put(content));
  Object.assign(artifacts, { [PUT_OWNED]: putOwned });
  const photo = await storeFile(new MemoryArtifacts(), new Blob([png(300)]));
  const shoot = tool({
    inputSchema: z.object({}),
    execute: () => png(300).toString('base64'),
    toModelOutput: ({ output }) => ({
      type: 'content',
      value: [{ type: 'image-data', data: output, mediaType: 'image/png' }],
    }),
  });
  model.becomes(callInOrder(['shoot', {}], ['keep', { photo: nameFile(photo) }]));
  await callAgent(makeDesk([], onePhoto, { others: { shoot } }), 'Go', { artifacts });
  expect(received).toEqual([{ photo }]);
  expect(putOwned).toHaveBeenCalledWith(png(300));
});

test('a screenshot can be passed after newer ones have replaced it in the requests', async () => {
  const content = (number: number): Buffer => Buffer.from(screenshot(`s${number}`), 'base64');
  const photo = await storeFile(new MemoryArtifacts(), new Blob([new Uint8Array(content(0))]));
  const shots = Array.from({ length: 24 }, (_, number): [string, unknown] => [
    'screen_shot',
    { label: `s${number}` },
  ]);
  model.becomes(callInOrder(...shots, ['keep', { photo: nameFile(photo) }]));
  const keep = { description: 'Keeps', input: onePhoto, effect: 'read', run: receive } as const;
  await callAgent(modelAgent({ ...common, maxSteps: 30, tools: { keep, ...tools } }), 'Go', { artifacts });
  expect(received).toEqual([{ photo }]);
  expect(Buffer.from(await artifacts.get(photo))).toEqual(content(0));
});

test('an agent without a file field gets no names', async () => {
  await pass({}, makeDesk([dent], z.object({})));
  expect(lastMessages()[0]?.text).toBe('Look.');
});

describe('with a hook of a ToolLoopAgent', () => {
  async function passLease(change: (part: FilePart) => FilePart[]): Promise<[StoredFile, unknown]> {
    const content = readFileSync(join(__dirname, '../../features/batch/client/fixtures/lease.docx'));
    const lease = await storeFile(artifacts, new File([content], 'lease.docx'));
    const changeFiles = (message: ModelMessage): ModelMessage =>
      message.role === 'user' && typeof message.content !== 'string'
        ? {
            ...message,
            content: message.content.flatMap<(typeof message.content)[number]>((part) =>
              part.type === 'file' ? change(part) : part,
            ),
          }
        : message;
    const inputSchema = z.object({ lease: file({ accept: [lease.mediaType] }) });
    const agent = new ToolLoopAgent({
      model: await openModel(common.model),
      tools: { keep: tool({ inputSchema, execute: receive }) },
      prepareStep: ({ messages }) => ({ messages: messages.map(changeFiles) }),
    });
    const desk = modelAgent({
      name: 'desk',
      description: 'For tests',
      agent,
      rights: { keep: { effect: 'read' } },
      prompt: () => [{ type: 'text', text: 'Look.' }, lease],
    });
    return [lease, await pass({ lease: nameFile(lease) }, desk)];
  }

  test('the name of a converted document reaches its original', async () => {
    const [lease] = await passLease((part) => [{ ...part }]);
    expect(received).toEqual([{ lease }]);
  });

  test.each([
    ['removed', () => []],
    ['masked', (part: FilePart) => [{ ...part, data: btoa('The rent is ***.') }]],
  ])('no name reaches a file that the hook has %s', async (_title, change) => {
    const [, answer] = await passLease(change);
    expect(answer).toContain('was not found');
    expect(received).toEqual([]);
  });
});

test('summaries keep the newest 20 files, and their model does not read the list', async () => {
  const files = Array.from({ length: 21 }, (_, index) => ({ ...dent, name: `${index}.png` }));
  const request = { instructions: '', text: 'Text', length: 4 };
  const ask = jest.fn(async () => 'Summary');
  const earlier = await summarise({ ...request, earlier: undefined, files: files.slice(0, 5) }, ask);
  const content = await summarise({ ...request, earlier, files: files.slice(3) }, ask);
  expect(findReferences([{ content }])).toEqual(files.slice(1));
  expect(JSON.stringify(ask.mock.calls)).not.toContain('sha256');
});

test('a summary lists no file that a hook has removed', async () => {
  const settings = {
    model: common.model,
    tools: { keep: tool({ inputSchema: onePhoto, execute: receive }) },
  };
  expect(await listPassableFiles({ settings }, [{ content: [dent, twin] }], [{ content: [twin] }])).toEqual([
    twin,
  ]);
});
