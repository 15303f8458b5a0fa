import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { ROOT, json, jsonLines, until } from '../../support/cli';
import { runSql } from '../../support/postgres-server';
import { type ChooseSource, MOVE, type Stage, useServers } from './use-servers';

const prepare = useServers();
const clients: CadreClient[] = [];
afterEach(() => Promise.all(clients.splice(0).map((client) => client.close())));

const formatConfig = (cadre: string): string => `
const { appendFileSync } = require('node:fs');
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules/zod'))});
const { defineAgent, defineTask, defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist'))});
const { ScriptedModel } = require(${JSON.stringify(join(ROOT, 'dist/testing'))});
const note = (line) => appendFileSync(__dirname + '/world.log', line + '\\n');
const editor = defineAgent({
  name: 'editor', description: 'Drafts and asks', input: z.object({}), output: z.string(),
  async act(_, { ask, once }) {
    const draft = await once('secret draft', async () => (note('draft'), 'secret'.repeat(100000)));
    const { answer } = await ask({ name: 'title', question: 'Which title?' });
    return answer + ' ' + draft.length;
  },
});
const booker = defineAgent({
  name: 'booker', description: 'Books', input: z.string(), output: z.string(),
  act: (guest) => (note('book ' + guest), 'secret ' + guest),
  compensate: ({ input }) => note('cancel ' + input),
});
const support = modelAgent({
  name: 'support', description: 'Repeats the first message', instructions: 'Help.',
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => 'You said: ' + messages[0].text),
});
const book = defineTask({
  name: 'book', description: 'Books', input: z.object({ guest: z.string() }), run: ({ guest }, { call }) => call(booker, guest),
});
const post = defineTask({ name: 'post', description: 'Posts', input: z.object({}), run: (_, { call }) => call(editor, {}) });
module.exports = defineTeam({ cadre: '${cadre}', agents: [editor, booker, support], tasks: [book, post] });
`;

async function openClient(cadre: string, variables: Stage['before']): Promise<CadreClient> {
  const { TEMPORAL_ADDRESS: address = '', CADRE_ENCRYPTION_KEYS: encryptionKeys = '' } = variables;
  const temporal = await connect({ address, namespace: 'default', configured: true });
  const client = new CadreClient(temporal, { cadre, encryptionKeys, artifacts: openArtifacts(variables) });
  clients.push(client);
  return client;
}

test.each<[string, ChooseSource]>([
  ['folder', () => ({})],
  ['bucket', (s3) => s3.environment('team')],
])(
  'a waiting task, a thread and batches continue after a move from an encrypted %s',
  async (cadre, source) => {
    const { cli, database, before, after } = await prepare(source);
    const succeed = async (line: string, variables = before): Promise<void> =>
      expect(await cli.run(line.split(' '), variables)).toMatchObject({ code: 0 });
    const batch = (name: string): string =>
      `batch ${name}.jsonl --task book --id ${cadre}-${name} --out ${name}-out.jsonl`;
    const read = (file: string): string => readFileSync(join(cli.folder.path, file), 'utf8');
    const say = async (client: CadreClient, text: string): Promise<string> =>
      (await client.thread('chat', { agent: 'support', owner: 'ada' }).send(text)).result();
    cli.folder.write('cadre.config.js', formatConfig(cadre));
    cli.folder.write('finished.jsonl', '{"guest":"a"}\n');
    cli.folder.write('paused.jsonl', '{"guest":"b"}\n{"guest":"c"}\n{"guest":"d"}\n');

    const worker = await cli.worker();
    const old = await openClient(cadre, before);
    await succeed(`run post --id ${cadre}-post --detach`);
    await say(old, 'my secret');
    await succeed(batch('finished'));
    await succeed(`${batch('paused')} --limit 2`);
    await until(async () => (await old.inbox()).length === 1);
    const [question] = await old.inbox();
    expect(read('world.log')).not.toContain('book d');
    expect(json(await cli.run(MOVE))).toMatchObject({
      error: { type: 'MoveRefused', message: expect.stringContaining(`still poll: ${worker.pid}@`) },
    });
    const threads = await old.threads({ owner: 'ada' });
    expect(threads).toHaveLength(1);
    worker.kill('SIGTERM');
    await worker.ended;

    const moved = await cli.run(['move-storage', '--to', 'DATABASE_URL']);
    expect(moved).toMatchObject({ code: 0, stdout: expect.stringContaining('Copied and verified') });
    for (const table of ['objects', 'actions'])
      expect(
        await runSql(database, `SELECT path FROM cadre_store.${table} WHERE content LIKE '%secret%'`),
      ).toEqual([]);

    await cli.start(['worker'], after).says(/worker ready/);
    const client = await openClient(cadre, after);
    expect(await client.threads({ owner: 'ada' })).toEqual(threads);
    expect(await say(client, 'What did I say?')).toBe('You said: my secret');
    await succeed(`answer ${cadre}-post ${question?.step} Tides`, after);
    expect(await client.task(`${cadre}-post`).result()).toBe('Tides 600000');
    cli.folder.removeFile('finished-out.jsonl');
    for (const name of ['finished', 'paused']) await succeed(batch(name), after);
    expect(jsonLines(read('finished-out.jsonl') + read('paused-out.jsonl'))).toMatchObject(
      ['a', 'b', 'c', 'd'].map((guest) => ({ result: `secret ${guest}` })),
    );
    await succeed(`undo ${cadre}-finished --yes`, after);
    expect(read('world.log').trim().split('\n').sort()).toEqual([
      'book a',
      'book b',
      'book c',
      'book d',
      'cancel a',
      'draft',
    ]);
  },
  240_000,
);
