import { ToolLoopAgent } from 'ai';
import { z } from 'zod';
import { Client } from '@temporalio/client';
import { CadreClient } from '../../src/assembly/cadre-client';
import { chatHandler } from '../../src/features/thread/http/chat-handler';
import { commandAgent, defineAgent, defineTask, fileTools, modelAgent, step } from '../../src/index';
import { Replica } from '../../src/knowledge';
import { Cassette } from '../../src/testing/cassette';
import { LambdaEmulator } from '../../src/testing/lambda/lambda-emulator';
import { S3ArtifactStore } from '../../src/storage/s3/s3-artifact-store';
import { S3Ledger } from '../../src/storage/s3/s3-ledger';
import { NO_STORE } from '../../src/storage/store-file';

const definition = {
  name: 'clerk',
  description: 'Answers',
  input: z.string(),
  output: z.string(),
  act: () => '',
};
const named = { name: 'other', description: 'Answers' };

function warningsOf(work: () => unknown): string[] {
  const emit = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  try {
    work();
    return emit.mock.calls.map(([message]) => String(message).replace(/:.*/, ''));
  } finally {
    emit.mockRestore();
  }
}

const typo = { budgets: { calls: 0 } } as object;
const task = { ...named, input: z.string(), plan: () => step(defineAgent(definition), '') };

test.each([
  ['the agent "clerk"', () => defineAgent({ ...definition, ...typo })],
  ['the agent "other"', () => modelAgent({ ...named, instructions: 'Write.', ...typo })],
  ['the task "other"', () => defineTask({ ...task, ...typo })],
  ['fileTools', () => fileTools({ root: '.', ...typo })],
])('an unknown option of %s throws', (owner, define) => {
  expect(define).toThrow(`\`budgets\` is not an option of ${owner}.`);
});

describe('before it contacts a server,', () => {
  const connection = { workflowService: {}, plugins: [] } as never;
  const client = new CadreClient(new Client({ connection }), {
    artifacts: NO_STORE as never,
    ignoresRecord: true,
  });
  const chat = chatHandler({ client: () => client, authorize: () => undefined });
  const credentials = { accessKeyId: 'id', secretAccessKey: 'key' };
  const bucket = { bucket: 'chats', endpoint: 'http://127.0.0.1', credentials };

  test.each<[string, () => Promise<unknown>]>([
    ['client.status', () => client.status(typo)],
    ['client.watchStatus', async () => client.watchStatus(typo).next()],
    ['`watch`', () => client.leader.watch(typo).next()],
    ['`watch`', () => client.breakers.watch(typo).next()],
    ['`watch`', () => client.knowledge.watch('clerk', typo).next()],
    ['agents.decisions', () => client.agents.decisions('clerk', typo).next()],
    ['knowledge.exchange', () => client.knowledge.exchange(Replica.create('laptop'), typo)],
    ['task.events', () => client.task('one').events(typo).next()],
    ['task.stream', () => client.task('one').stream(typo).next()],
    ['task.answer', () => client.task('one').answer('pay', 'yes', { hash: '', ...typo })],
    ['the access of chat.messages', () => chat.messages({ thread: 'one', ...typo })],
    ['Cassette.open', () => Cassette.open('answers.json', typo)],
    ['breakers.operate', () => client.breakers.operate('model', 'trip', typo)],
    ['an S3 store', async () => new S3ArtifactStore({ ...bucket, ...typo })],
    ['an S3 store', async () => new S3Ledger({ ...bucket, ...typo })],
    ['LambdaEmulator.start', async () => (await LambdaEmulator.start({ functions: {}, ...typo })).stop()],
  ])('a client refuses an unknown option of %s', async (owner, call) => {
    await expect(call()).rejects.toThrow(`\`budgets\` is not an option of ${owner}.`);
  });
});

test.each<[string, () => unknown]>([
  ['Replica.create', () => Replica.create('laptop', typo)],
  ['Replica.load', () => Replica.load(Replica.create('laptop').toJSON(), typo)],
])('%s refuses an unknown option', (owner, call) => {
  expect(call).toThrow(`\`budgets\` is not an option of ${owner}.`);
});

test('an unknown option without a value is accepted', () => {
  expect(() => defineAgent({ ...definition, ...({ budgets: undefined } as object) })).not.toThrow();
});

test('valid definitions and copies of agents cause no warning', () => {
  expect(
    warningsOf(() => [
      defineAgent({ ...defineAgent(definition), name: 'copy' }),
      modelAgent({ ...named, instructions: 'Write.', maxSteps: 2 }),
      commandAgent({ ...named, command: 'true', root: '.' }),
    ]),
  ).toEqual([]);
});

test.each<[string, object]>([
  ['rights', { instructions: 'Write.', rights: { pay: { approval: true } } }],
  ['instructions', { agent: new ToolLoopAgent({ model: 'openai/gpt-6-luna' }), instructions: 'Never pay.' }],
])('a model agent refuses `%s` if it would not apply them', (field, options) => {
  expect(() => modelAgent({ ...named, ...options } as never)).toThrow(
    `\`${field}\` of the agent "other" has no effect`,
  );
});
