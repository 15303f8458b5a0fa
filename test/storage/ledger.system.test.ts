// Runs the tests of every ledger with both implementations, and tests faults that only a file can have, with
// real processes.
import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { EffectLedger } from '../../src/storage/ledger/effect-ledger';
import { FileLedger } from '../../src/storage/ledger/file-ledger';
import { MemoryLedger } from '../../src/storage/ledger/memory-ledger';
import { CliProcess, ROOT, jsonLines, until } from '../support/cli';
import { EFFECT, intent, ledgerLaws } from '../support/ledger-laws';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = new TemporaryFolder();
const files: FileLedger[] = [];
let made = 0;

afterAll(async () => {
  await Promise.all(files.map((file) => file.close()));
  folder.remove();
});

function openLedger(path: string, patience?: number): FileLedger {
  const file = new FileLedger(path, patience);
  files.push(file);
  return file;
}

const newPath = (): string => join(folder.path, `${(made += 1)}`, 'ledger.db');

/** Several clients of one new ledger. */
const LEDGERS: [string, () => readonly EffectLedger[]][] = [
  ['in memory', () => [new MemoryLedger()]],
  [
    'in a file',
    () => {
      const path = newPath();
      return [openLedger(path), openLedger(path)];
    },
  ],
];

describe.each(LEDGERS)('a ledger %s', (_where, clients) => {
  ledgerLaws(clients);
});

describe('the file', () => {
  test('is created with its folder at the first use, and kept', async () => {
    const path = newPath();
    const ledger = openLedger(path);
    await ledger.settle(EFFECT, { value: 1 });
    await ledger.close();
    expect(await ledger.begin(EFFECT, intent('a'))).toEqual({ kind: 'done', outcome: { value: 1 } });
    expect(await openLedger(path).begin(EFFECT, intent('a'))).toMatchObject({ kind: 'done' });
  });

  test('has a write-ahead log, so that reads do not wait for writes', async () => {
    const path = newPath();
    await openLedger(path).tombstone('t');
    const database = new DatabaseSync(path);
    expect(database.prepare('PRAGMA journal_mode').get()).toMatchObject({ journal_mode: 'wal' });
    database.close();
  });

  test('that another process writes to is waited for, without blocking the main thread', async () => {
    const path = newPath();
    const ledger = openLedger(path);
    await ledger.tombstone('t');
    const writer = new DatabaseSync(path);
    writer.exec('BEGIN IMMEDIATE');
    let ticks = 0;
    const ticking = setInterval(() => (ticks += 1), 1);
    const begun = ledger.begin(EFFECT, intent('a'));
    // Other clients read the tombstone immediately.
    expect(await ledger.isTombstoned('t')).toBe(true);
    // If `begin` blocked the thread, it would fail before the timer has fired this often.
    await until(() => ticks > 10);
    writer.exec('COMMIT');
    expect(await begun).toEqual({ kind: 'fresh' });
    clearInterval(ticking);
    writer.close();
  });

  test('that stays locked fails and can be retried', async () => {
    const path = newPath();
    await openLedger(path).tombstone('t');
    const writer = new DatabaseSync(path);
    writer.exec('BEGIN IMMEDIATE');
    await expect(openLedger(path, 50).tombstone('t')).rejects.toMatchObject({
      type: 'LedgerUnavailable',
      retryable: true,
      cause: { errcode: 5 },
    });
    writer.exec('COMMIT');
    writer.close();
  });

  test.each<[string, () => string]>([
    ['is not a database', () => folder.write('text/ledger.db', 'no database at all, '.repeat(100))],
    ['is a folder', () => (mkdirSync(join(folder.path, 'itself')), join(folder.path, 'itself'))],
    ['is in a file', () => join(folder.write('a-file', ''), 'ledger.db')],
  ])('that %s fails at once, with its path', async (_what, make) => {
    const path = make();
    await expect(openLedger(path).begin(EFFECT, intent('a'))).rejects.toMatchObject({
      type: 'LedgerUnavailable',
      message: expect.stringContaining(path) as string,
      fix: expect.stringContaining('CADRE_LEDGER') as string,
    });
  });

  test('that could not be opened is opened when possible', async () => {
    const blocker = folder.write('later', '');
    const ledger = openLedger(join(blocker, 'ledger.db'));
    await expect(ledger.tombstone('t')).rejects.toMatchObject({ type: 'LedgerUnavailable' });
    folder.removeFile('later');
    await ledger.tombstone('t');
    expect(await ledger.isTombstoned('t')).toBe(true);
  });
});

/**
 * Program that starts many effects and settles those that it may. It reports them, and the longest time for
 * which its main thread was blocked.
 */
const hammer = (path: string, { effects, processes }: { effects: number; processes: number }): string => `
const { readdirSync, statSync, writeFileSync } = require('node:fs');
const { monitorEventLoopDelay } = require('node:perf_hooks');
const { setTimeout: pause } = require('node:timers/promises');
const { FileLedger } = require(${JSON.stringify(join(ROOT, 'dist', 'storage', 'ledger', 'file-ledger.js'))});
const ledger = new FileLedger(${JSON.stringify(path)});
const histogram = monitorEventLoopDelay({ resolution: 1 });
void (async () => {
  const mine = [];
  const seen = [];
  // All processes start at the same time, because a late one would find nothing to do.
  writeFileSync(__dirname + '/' + process.pid + '.ready', '');
  const ready = () => readdirSync(__dirname).filter((file) => file.endsWith('.ready'));
  while (ready().length < ${processes}) await pause(1);
  const last = Math.max(...ready().map((file) => statSync(__dirname + '/' + file).mtimeMs));
  await pause(last + 500 - Date.now());
  histogram.enable();
  for (let from = 0; from < ${effects}; from += 10) {
    // The processes meet before each round. Otherwise the fastest one may stay ahead and never compete.
    writeFileSync(__dirname + '/' + process.pid + '.' + from + '.round', '');
    while (readdirSync(__dirname).filter((file) => file.endsWith('.' + from + '.round')).length < ${processes}) await pause(1);
    await Promise.all(Array.from({ length: 10 }, async (_, index) => {
      const effect = { action: 't/r/s/act', agent: 'a', name: String(from + index) };
      const id = process.pid + '-' + (from + index);
      const standing = await ledger.begin(effect, { id, resolutions: 0, attemptAt: 0 });
      if (standing.kind === 'fresh') {
        mine.push(effect.name);
        await ledger.settle(effect, { value: process.pid });
      }
    }));
  }
  for (let name = 0; name < ${effects}; name += 1) {
    const effect = { action: 't/r/s/act', agent: 'a', name: String(name) };
    let standing;
    do standing = await ledger.begin(effect, { id: 'late', resolutions: 0, attemptAt: 0 });
    while (standing.kind === 'unknown');
    seen.push(standing.outcome.value);
  }
  console.log(JSON.stringify({ pid: process.pid, mine, seen, still: histogram.max / 1e6 }));
})();
`;

test('many processes on one new file have each effect once, and none is blocked', async () => {
  const effects = 300;
  const processes = 3;
  const program = folder.write('hammer.js', hammer(newPath(), { effects, processes }));
  const ended = await Promise.all(
    Array.from({ length: processes }, () => new CliProcess(spawn(process.execPath, [program])).ended),
  );
  for (const { code, stderr } of ended) expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  const reports = ended.flatMap(({ stdout }) => jsonLines(stdout)) as unknown as {
    pid: number;
    mine: string[];
    seen: number[];
    still: number;
  }[];
  const owners = new Map(reports.flatMap(({ pid, mine }) => mine.map((name) => [name, pid])));
  expect(reports.flatMap(({ mine }) => mine)).toHaveLength(effects);
  expect(owners.size).toBe(effects);
  expect(reports.filter(({ mine }) => mine.length > 0).length).toBeGreaterThan(1);
  const expected = Array.from({ length: effects }, (_, name) => owners.get(String(name)));
  for (const { seen } of reports) expect(seen).toEqual(expected);
  // The lease of a leader is 1.5 s.
  for (const { still } of reports) expect(still).toBeLessThan(1500);
});

test('a repeated erasure empties the write-ahead log that a killed one has left', async () => {
  const path = newPath();
  const ledger = openLedger(path);
  await ledger.settle(EFFECT, { value: 'secret' });
  const killed = new DatabaseSync(path);
  killed.exec('PRAGMA secure_delete = ON; DELETE FROM effects');
  killed.close();
  await ledger.tombstone(EFFECT.action);
  const readFiles = (): string => [path, `${path}-wal`].map((file) => readFileSync(file, 'latin1')).join();
  expect(readFiles()).toContain('secret');
  await ledger.erase(EFFECT.action);
  expect(readFiles()).not.toContain('secret');
});
