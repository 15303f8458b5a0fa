// Runs the built-in team on the example documents, like `npm start`, on a real server.
import { copyFileSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { embeddedAgents } from '../../../src/features/research/worker/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const input = {
  goal: 'When should the on-call engineer fail over the database, who has to approve it, and how often do we rehearse it?',
  docs: join(__dirname, '..', '..', '..', 'examples', 'handbook'),
};
let cadre: ServerCadre;

beforeAll(async () => {
  cadre = await startServerCadre(embeddedAgents);
});

afterAll(() => cadre.close());

test('the team answers from the example documents within the limits of the history, and twice the same', async () => {
  const reports: string[] = [];
  for (let run = 0; run < 2; run += 1) {
    const task = await cadre.client.start(input);
    const { writer } = (await task.result()) as { writer: { report: string } };
    reports.push(writer.report);
    const { history, state } = await task.describe();
    expect(state.phase).toEqual({ kind: 'completed' });
    expect(history.events).toBeLessThan(200);
    expect(history.bytes).toBeLessThan(512 * 1024);
  }
  const [report, again] = reports;
  expect(report).toMatch(/two health probes in a row.*`database-failover\.md#L\d+`/);
  expect(report).toContain('Sources differ');
  expect(report).toContain('how often do we rehearse it');
  expect(again).toBe(report);
});

test('several researchers read at the same time, then one agent analyses and one writes', async () => {
  const task = await cadre.client.start(input);
  await task.result();
  const scheduled: string[] = [];
  const completed: string[] = [];
  for await (const event of task.events()) {
    if (event.type === 'stepScheduled') scheduled.push(event.agent);
    if (event.type === 'stepCompleted') completed.push(event.step);
    if (completed.length === 0) expect(scheduled.every((agent) => agent === 'research')).toBe(true);
  }
  expect(scheduled.filter((agent) => agent === 'research').length).toBeGreaterThan(1);
  expect(scheduled.slice(-2)).toEqual(['analysis', 'writer']);
  expect(completed.slice(-2)).toEqual(['analysis', 'writer']);
});

test('a folder without documents fails the task with a hint', async () => {
  const task = await cadre.client.start({ goal: 'anything?', docs: join(__dirname, 'nowhere') });
  await expect(task.result()).rejects.toMatchObject({ type: 'DocumentsUnreadable' });
});

describe('with a folder of several formats', () => {
  const fixtures = join(__dirname, 'worker', 'documents', 'fixtures');
  const cacheBefore = process.env['CADRE_CACHE'];
  let folder: string;

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'cadre-documents-'));
    process.env['CADRE_CACHE'] = join(folder, 'cache');
  });

  afterAll(() => {
    if (cacheBefore === undefined) delete process.env['CADRE_CACHE'];
    else process.env['CADRE_CACHE'] = cacheBefore;
    rmSync(folder, { recursive: true, force: true });
  });

  async function ask(goal: string, docs: string, more: { encoding?: string } = {}): Promise<string> {
    const task = await cadre.client.start({ goal, docs, ...more });
    const { writer } = (await task.result()) as { writer: { report: string } };
    return writer.report;
  }

  test('`encoding` applies to the documents that are not UTF-8, also after a task has skipped them', async () => {
    const docs = mkdtempSync(join(folder, 'docs-'));
    const [cafe, ferry] = [
      'The café opens at nine in the morning.',
      'The ferry to Köln leaves at ten daily.',
    ];
    writeFileSync(join(docs, 'cafe.txt'), cafe, 'latin1');
    writeFileSync(join(docs, 'ferry.txt'), ferry);
    const goal = 'When does the café open, and when does the ferry leave?';
    expect(await ask(goal, docs)).toContain('`cafe.txt`: is not valid UTF-8 in line 1');
    const report = await ask(goal, docs, { encoding: 'windows-1252' });
    expect(report).toContain(`- ${cafe} \`cafe.txt#L1\``);
    expect(report).toContain(`- ${ferry} \`ferry.txt#L1\``);
    expect(report).not.toContain('## Notes');
    await expect(ask(goal, docs, { encoding: 'ansi' })).rejects.toMatchObject({ type: 'InputInvalid' });
  });

  test('a report cites a PDF by page and a DOCX file by paragraph, and names unreadable files', async () => {
    const docs = mkdtempSync(join(folder, 'docs-'));
    for (const file of ['lease.pdf', 'locked.pdf', 'minutes.docx'])
      copyFileSync(join(fixtures, file), join(docs, file));
    writeFileSync(join(docs, 'ferry.md'), '# Ferry\n\nThe ferry leaves its berth at nine in the morning.\n');
    const goal =
      'How does the berth lease end, how often is the crane inspected, and when does the ferry leave?';
    const report = await ask(goal, docs);
    expect(report).toContain(
      '- Either party ends the berth lease with a notice of nine months in writing. `lease.pdf p. 2`',
    );
    expect(report).toContain(
      '- The crane is inspected by an engineer from outside every six months. `minutes.docx para. 3`',
    );
    expect(report).toContain('`ferry.md#L3`');
    expect(report).toContain('- `locked.pdf`: is protected by a password');
    expect(report).toContain('Every sentence is quoted from the place it cites.');
    expect(report).not.toContain('changed after it was read');
    expect(existsSync(join(folder, 'cache', 'documents', 'documents.db'))).toBe(true);
    expect(await ask(goal, docs)).toBe(report);
  });
});
