import { randomBytes, randomUUID } from 'node:crypto';
import { appendFileSync, readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from 'pg';
import { openJournal } from '../../../src/features/batch/storage/journal';
import { artifactsFolder } from '../../../src/storage/folders';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/ledger/open-ledger';
import { type CliProcess, type Ended, json, until } from '../../support/cli';
import { runSql } from '../../support/postgres-server';
import { type ChooseSource, MOVE, type Stage, useServers } from './use-servers';

const prepare = useServers();
const SECRET = Buffer.from('secret');
const INTENT = { id: 'first', resolutions: 0, attemptAt: 1 };
const effect = (action: string) => ({ action, agent: 'payer', name: 'secret' });

function expectFailure(ended: Ended, type: string, text: string): void {
  expect(json(ended)).toMatchObject({ error: { type, message: expect.stringContaining(text) } });
  expect(ended.code).toBe(type === 'InputInvalid' ? 2 : 1);
}

async function listTimes(variables: Stage['before'], folder: string): Promise<Record<string, number>> {
  const times: Record<string, number> = {};
  for await (const { name, writtenAt } of openArtifacts(variables).listRecords?.(folder) ?? [])
    times[name] = Math.floor(writtenAt);
  return times;
}

test.each<[string, ChooseSource]>([
  [
    'a folder that contains its ledger',
    (_, folder) => ({ CADRE_LEDGER: join(folder, 'data/artifacts/own.db') }),
  ],
  ['a bucket without a prefix', (s3) => s3.environment('')],
  [
    'a bucket with a separate ledger',
    (s3) => ({
      ...s3.environment('Team'),
      CADRE_LEDGER: String(s3.environment('Team/ledger')['CADRE_ARTIFACTS']),
    }),
  ],
])('a move from %s keeps values, times, effects and tombstones, and happens once', async (_, source) => {
  const { cli, database, before, after } = await prepare(source);
  const large = randomBytes(20_000_000);
  const reference = await openArtifacts(before).put(large);
  const empty = await openArtifacts({ ...before, CADRE_ENCRYPTION_KEYS: '' }).put(new Uint8Array());
  for (const name of ['ab/note', 'streams/old/1']) await openArtifacts(before).record(name, SECRET);
  const old = openLedger(before);
  await old.settle(effect('done'), { value: 'secret' });
  await old.begin(effect('open'), INTENT);
  await old.tombstone('undone');

  const moved = await cli.run(MOVE);
  expect(json(moved)).toMatchObject({ objects: 3, actions: 3, copied: 6 });
  expect(moved.stdout + moved.stderr).not.toContain(`:${new URL(database).password}@`);
  const [store, ledger, second] = [openArtifacts(after), openLedger(after), { ...INTENT, id: 'second' }];
  expect(large.equals(await store.get(reference))).toBe(true);
  expect(await store.get(empty)).toHaveLength(0);
  expect(await store.recall('ab/note')).toEqual(SECRET);
  expect(await listTimes(after, 'ab')).toEqual(await listTimes(before, 'ab'));
  expect(await ledger.begin(effect('done'), second)).toEqual({ kind: 'done', outcome: { value: 'secret' } });
  expect(await ledger.begin(effect('open'), second)).toEqual({ kind: 'unknown', intent: INTENT });
  expect(await ledger.begin(effect('undone'), second)).toEqual({ kind: 'undone' });

  await store.removeRecord?.('ab/note');
  expectFailure(await cli.run(MOVE), 'MoveRefused', 'already has a verified copy');
  expect(await store.recall('ab/note')).toBeUndefined();
});

test("a bucket's earlier ledger file moves too, without the effects that were erased since", async () => {
  const { cli, before, after } = await prepare((s3) => s3.environment('Earlier'));
  const file = openLedger({ ...before, CADRE_ARTIFACTS: '' });
  for (const action of ['kept', 'erased']) await file.settle(effect(action), { value: 1 });
  await openLedger(before).erase('erased');
  expect(json(await cli.run(MOVE))).toMatchObject({ objects: 0, actions: 2 });
  expect(await openLedger(after).begin(effect('kept'), INTENT)).toMatchObject({ kind: 'done' });
  expect(await openLedger(after).begin(effect('erased'), INTENT)).toEqual({ kind: 'undone' });
});

test('a journal with two writers and a torn line needs the key, and continues in the database', async () => {
  const { cli, before, after } = await prepare();
  const name = 'batches/one/journal-0';
  for (const part of [1, 2]) {
    const journal = openJournal(openArtifacts(before), name);
    await journal.claim();
    await journal.append(String(part));
    await journal.close();
    const file = join(artifactsFolder(before), name, `00000${part}.jsonl`);
    appendFileSync(file, '~torn');
    utimesSync(file, part, part);
  }
  appendFileSync(join(artifactsFolder(before), `batches/one/results-0.${randomUUID()}.part`), 'half');
  expectFailure(await cli.run(MOVE, { CADRE_ENCRYPTION_KEYS: '' }), 'EncryptionKeyMissing', '"one"');
  await expect(openLedger(after).isTombstoned('any')).rejects.toThrow(
    'The move to this database is unfinished',
  );
  expect((await cli.run(MOVE)).code).toBe(0);
  expect(await listTimes(after, 'batches')).toEqual({ [`${name}/000001`]: 2000 });
  await expect(
    openJournal(openArtifacts({ ...after, CADRE_ENCRYPTION_KEYS: '' }), name).read(),
  ).rejects.toThrow('encrypted');
  const journal = openJournal(openArtifacts(after), name);
  await journal.claim();
  await journal.append('3');
  expect(await openJournal(openArtifacts(after), name).read()).toEqual([1, 2, 3]);
});

test('a move refuses an address as an argument, an empty source and a used schema, but not a checked one', async () => {
  const { cli, database, before, after } = await prepare();
  const inline = await cli.run([
    'move-storage',
    '--json',
    '--to',
    Object.assign(new URL(database), { password: 'hunter2' }).href,
  ]);
  expectFailure(inline, 'InputInvalid', 'name of an environment variable');
  expect(inline.stdout + inline.stderr).not.toContain('hunter2');
  expectFailure(await cli.run(MOVE, after), 'InputInvalid', 'got a database');
  expectFailure(await cli.run(MOVE), 'MoveRefused', 'has no data');
  await openArtifacts(before).record('notes/own', SECRET);
  await openArtifacts(after).record('notes/other', SECRET);
  expectFailure(await cli.run(MOVE), 'MoveRefused', 'already has data, such as notes/other');
  const unused = `${database}?cadre_schema=second`;
  await cli.run(['doctor'], { CADRE_ARTIFACTS: unused });
  // A killed worker leaves this row, even if it has never run a step.
  await runSql(database, "INSERT INTO second.objects VALUES ('attempt-notes/team/worker', 0, now(), '')");
  expect(json(await cli.run(MOVE, { DATABASE_URL: unused }))).toMatchObject({ objects: 1 });
});

/** Starts a move of 150 records, and calls `meanwhile` when it has copied 100 and waits for a lock. */
async function holdMove(
  { cli, database, before, after }: Stage,
  meanwhile: (move: CliProcess) => unknown,
): Promise<Ended> {
  await openArtifacts(before).record('notes/100', SECRET);
  const content = readFileSync(join(artifactsFolder(before), 'notes/100'));
  for (let note = 101; note < 250; note += 1)
    appendFileSync(join(artifactsFolder(before), `notes/${note}`), content);
  // This process connects before the move, so it can still use the database.
  await openArtifacts(after).recall('notes/100');
  const lock = new Client(database);
  await lock.connect();
  await lock.query("BEGIN; INSERT INTO cadre_store.objects VALUES ('notes/249', 0, now(), '')");
  const move = cli.start(MOVE);
  try {
    await until(async () => Object.keys(await listTimes(after, 'notes')).length === 100);
    await meanwhile(move);
  } finally {
    await lock.end();
  }
  return move.ended;
}

function kill(move: CliProcess): Promise<Ended> {
  move.kill('SIGKILL');
  return move.ended;
}

test('a killed move continues, with the changes of its source since then', async () => {
  const stage = await prepare();
  const { cli, before, after } = stage;
  await openLedger(before).settle(effect('erased'), { value: 1 });
  expect((await holdMove(stage, kill)).signal).toBe('SIGKILL');
  await openArtifacts(before).removeRecord?.('notes/100');
  await openLedger(before).erase('erased');
  expectFailure(await cli.run(MOVE, { CADRE_ARTIFACTS: 'other' }), 'MoveRefused', 'unfinished move from');
  expect(json(await cli.run(MOVE))).toMatchObject({ objects: 149, actions: 1, copied: 51 });
  expect(await listTimes(after, 'notes')).toEqual(await listTimes(before, 'notes'));
  expect(await openLedger(after).isTombstoned('erased')).toBe(true);
});

test.each<[string, (after: Stage['after']) => unknown]>([
  ['removed a record', (after) => openArtifacts(after).removeRecord?.('notes/100')],
  ['erased an effect', (after) => openLedger(after).erase('paid')],
])('a killed move does not continue after a client has %s in the database', async (_, use) => {
  const stage = await prepare();
  await openLedger(stage.before).settle(effect('paid'), { value: 1 });
  await holdMove(stage, kill);
  await use(stage.after);
  const ended = await stage.cli.run(MOVE);
  expect(ended.code).not.toBe(0);
  expectFailure(ended, 'MoveRefused', 'was changed by another program');
});

test.each<[string, string, (stage: Stage) => unknown]>([
  [
    'a damaged copy',
    'notes/100',
    ({ database }) =>
      runSql(
        database,
        "UPDATE cadre_store.objects SET content = set_byte(content, 0, 7) WHERE path = 'notes/100'",
      ),
  ],
  [
    'a late write to the source',
    'notes/late',
    ({ before }) => openArtifacts(before).record('notes/late', SECRET),
  ],
])('the verification finds %s, and the next run copies it', async (_, name, change) => {
  const stage = await prepare();
  expectFailure(await holdMove(stage, () => change(stage)), 'MoveUnfinished', `1 entry, such as ${name}`);
  expect(json(await stage.cli.run(MOVE))).toMatchObject({ copied: 1 });
  expect(await openArtifacts(stage.after).recall(name)).toEqual(SECRET);
});
