import { mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { ApplicationFailure, defineAgent, defineTask, file } from '../../src';
import { withStoredFiles } from '../../src/cli/task/file-fields';
import { fieldsUsage, readFields } from '../../src/cli/task/task-fields';
import { NO_STORE, storeFile, storeFiles, storePath } from '../../src/storage/store-file';
import { callTask } from '../../src/testing';
import { checkBatch } from '../../src/features/batch/worker/check-batch';
import { until } from '../support/cli';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';
import { TemporaryFolder } from '../support/temporary-folder';
import { PDF, png } from '../models/file-names/samples';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

const undone: number[] = [];
const input = z.object({ scan: file(), more: z.array(file()).default([]), fail: z.boolean().optional() });
const reader = defineAgent({
  name: 'reader',
  description: 'Reads a file',
  input: z.object({ scan: file() }),
  output: z.string(),
  act: async ({ scan }, { artifacts }) =>
    `${scan.name} ${scan.mediaType} ${(await artifacts.get(scan)).length}`,
  compensate: async ({ input: { scan } }, { artifacts }) =>
    void undone.push((await artifacts.get(scan)).length),
});
const read = defineTask({
  name: 'read',
  description: 'Reads files',
  input,
  async run({ scan, more, fail }, { call }) {
    const lines = await Promise.all([scan, ...more].map((one) => call(reader, { scan: one })));
    if (fail) throw ApplicationFailure.nonRetryable('no', 'Refused');
    return lines;
  },
});
const inbox = defineTask({
  name: 'inbox',
  description: 'Reads the file of a message after an approval',
  input: z.object({}),
  run: async (_input, { call, receive }) =>
    call(reader, await receive('scanned', { schema: z.object({ scan: file() }) }), { approval: true }),
});
const config = { agents: [reader], tasks: [read] };

function saved(name: string, content: Buffer | string): string {
  const path = join(folder.path, name);
  mkdirSync(join(path, '..'), { recursive: true });
  writeFileSync(path, content);
  return path;
}

test.each([
  ['a PNG named like a JPEG', new File([png()], 'A.JPG', { type: 'image/jpeg' }), 'image/png'],
  ['a PDF without a name', new Blob([PDF]), 'application/pdf'],
  ['a PDF after an empty line', new Blob(['\r\n', PDF]), 'application/pdf'],
  [
    'an error page named like a PDF',
    new File(['<html>'], 'a.pdf', { type: 'application/pdf' }),
    'application/octet-stream',
  ],
  [
    'a table that Windows calls a workbook',
    new File(['a'], 'A.CSV', { type: 'application/vnd.ms-excel' }),
    'text/csv',
  ],
  [
    'TypeScript in a legacy encoding, which a browser calls a video',
    new File([Buffer.from('// K\xf6ln\n', 'latin1')], 'a.ts', { type: 'video/mp2t' }),
    'text/plain',
  ],
  ['a text with a character set', new Blob(['a'], { type: 'text/plain; charset=utf-8' }), 'text/plain'],
])('the media type of %s', async (_title, blob, mediaType) => {
  expect(await storeFile(NO_STORE, blob)).toMatchObject({ mediaType });
});

test.each([
  ['a path', 'scan.png', 'scan: Expected a file: pass a File or Blob'],
  ['another type', new File(['x'], 'a.heic'), 'application/pdf, got "image/heic"'],
  ['an empty file', new File([], 'a.png'), 'The file is empty'],
])('%s is refused with the cause', async (_title, scan, cause) => {
  await expect(callTask('read', { scan }, { config })).rejects.toThrow(cause);
});

test('`accept` takes exact media types', async () => {
  const text = await storeFile(NO_STORE, new File(['x'], 'a.txt'));
  expect(file({ accept: ['text/plain'] }).parse(text)).toEqual(text);
  expect(() => file({ accept: ['image/*'] })).toThrow('a list of media types');
});

test('a file above the limit is refused before it is read', async () => {
  const path = saved('huge.png', '');
  truncateSync(path, 8 * 1024 ** 3);
  await expect(storePath(NO_STORE, path)).rejects.toMatchObject({
    type: 'InputTooLarge',
    message: expect.stringContaining('the limit is 20 MiB'),
  });
});

test('a value without files stays the same, even if it is cyclic', async () => {
  const value: Record<string, unknown> = { at: new Date() };
  value['self'] = value;
  expect(await storeFiles(NO_STORE, value)).toBe(value);
});

test('the command line takes paths', async () => {
  const [one, two] = [saved('2026', png()), saved('two.pdf', PDF)];
  expect(fieldsUsage(read)).toBe('--scan <file> [--more <file>] [--fail]');
  const given = readFields(['--scan', one, '--more', two, '--more', one], undefined, read);
  expect(await withStoredFiles(read, given, () => NO_STORE)).toMatchObject({
    scan: { name: '2026', mediaType: 'image/png' },
    more: [{ name: 'two.pdf' }, { name: '2026' }],
  });
  await expect(withStoredFiles(read, { scan: 'no.png' }, () => NO_STORE)).rejects.toThrow(
    'Cannot read the file no.png: ENOENT',
  );
});

test('the command line takes paths at any depth, and only in file fields', async () => {
  const path = saved('deep.pdf', PDF);
  const page = z.object({ scan: file().describe('The page').optional(), title: z.string() });
  const schema = z.object({ pages: z.array(page).nullable(), extra: z.array(file()).nullable() });
  const book = defineTask({ name: 'book', description: 'Reads', input: schema, run: () => null });
  const args = ['--pages', JSON.stringify([{ scan: path, title: path }]), '--extra', path];
  expect(await withStoredFiles(book, readFields(args, undefined, book), () => NO_STORE)).toMatchObject({
    pages: [{ scan: { name: 'deep.pdf' }, title: path }],
    extra: [{ name: 'deep.pdf' }],
  });
});

test('the files of a folder go to a required field before an optional one', async () => {
  saved('letters/a.pdf', PDF);
  const schema = z.object({ logo: file().optional(), scan: file() });
  const letter = defineTask({ name: 'letter', description: 'Reads', input: schema, run: () => null });
  expect(await checkBatch(letter, join(folder.path, 'letters'))).toMatchObject({ rows: 1, problems: [] });
});

test('a path in a table is refused with the way to pass files', async () => {
  const check = await checkBatch(read, saved('paths.csv', 'scan\na.pdf\n'));
  expect(JSON.stringify(check.problems)).toContain('run the batch over their folder');
});

describe('on a server', () => {
  let cadre: ServerCadre;
  beforeAll(async () => {
    cadre = await startServerCadre([reader], { tasks: [read, inbox] });
  });
  afterAll(() => cadre.close());

  test('a large file reaches the agent and its compensation, and stays out of the history', async () => {
    const content = png(5_000_000);
    const scan = new File([content], 'big.png');
    const task = await cadre.client.start<typeof read>('read', { scan, more: [new File([PDF], 'a.pdf')] });
    expect(await task.result()).toEqual([
      `big.png image/png ${content.length}`,
      `a.pdf application/pdf ${PDF.length}`,
    ]);
    expect((await task.describe()).state.goal).toBe('read: scan big.png, more a.pdf');
    const { historySize } = await cadre.client.temporal.workflow.getHandle(task.id).describe();
    expect(historySize).toBeLessThan(50_000);
    const failing = await cadre.client.start<typeof read>('read', { scan, fail: true });
    await expect(failing.result()).rejects.toThrow('no');
    expect(undone).toEqual([content.length]);
  });

  test('the file of a message reaches an approval, the agent and a fork', async () => {
    const task = await cadre.client.start('inbox', {});
    await task.send('scanned', { scan: new File([PDF], 'late.pdf') });
    const approve = async (one: typeof task): Promise<unknown> => {
      await until(() => one.question('reader').then(Boolean, () => false));
      const question = await one.question('reader');
      expect(JSON.stringify(question)).toContain('late.pdf');
      await one.answer('reader', 'yes', { hash: question.hash });
      return one.result();
    };
    await until(() => task.question('reader').then(Boolean, () => false));
    const fork = cadre.client.task((await cadre.client.fork(task.id)).id);
    const line = `late.pdf application/pdf ${PDF.length}`;
    expect(await Promise.all([task, fork].map(approve))).toEqual([line, line]);
  });

  test('a batch gets the files of a folder, and a file of another type fails alone', async () => {
    saved('scans/a.png', png());
    saved('scans/b/c.pdf', PDF);
    saved('scans/notes.txt', 'text');
    const rows = join(folder.path, 'scans');
    expect(await checkBatch(read, rows)).toMatchObject({ rows: 3, problems: [{ places: ['notes.txt'] }] });
    const results = [];
    for await (const result of await cadre.client.batch({ task: 'read', rows, fileField: 'scan' }))
      results.push(result);
    expect(results.toSorted((a, b) => a.row - b.row)).toMatchObject([
      { output: [`a.png image/png ${png().length}`] },
      { output: [`c.pdf application/pdf ${PDF.length}`] },
      { failure: { type: 'InputInvalid' } },
    ]);
  });

  test('rows in code may contain files', async () => {
    const batch = await cadre.client.batch({ task: 'read', rows: [{ scan: new File([png(1)], 'one.png') }] });
    const outputs = [];
    for await (const result of batch) outputs.push(result);
    expect(outputs).toMatchObject([{ output: [`one.png image/png ${png(1).length}`] }]);
    await expect(cadre.client.batch({ task: 'read', rows: [{}], fileField: 'scan' })).rejects.toThrow(
      'a folder',
    );
  });
});
