// Real processes hold the sockets and the notes. No server is needed.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { codeOf } from '../../src/core/errors/error-code';
import { DeathWatch } from '../../src/workers/deaths/death-watch';
import { endLostAttempts } from '../../src/workers/deaths/end-lost-attempts';
import { ROOT, until } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const ADDRESS = { token: 'dG9rZW4=', execution: { workflowId: 'task', runId: 'run' }, activityId: 'a' };
const WORKER = `
const { DeathWatch } = require(${JSON.stringify(join(ROOT, 'dist/workers/deaths/death-watch.js'))});
const watch = new DeathWatch('team', async () => {});
watch.open(process.argv[1]).then(() => {
  watch.addNote(${JSON.stringify(ADDRESS)});
  watch.addNote({ token: 'withdrawn' })();
  process.stdin.resume();
  console.log('ready');
});`;

const folder = TemporaryFolder.ofEachTest();
const cleanups: (() => unknown)[] = [];
afterEach(() => {
  jest.restoreAllMocks();
  for (const cleanup of cleanups.splice(0)) cleanup();
});

const listFolders = (data = folder.path): string[] =>
  fs.readdirSync(join(data, 'workers')).map((name) => join(data, 'workers', name));

async function startWorker(data = folder.path): Promise<ChildProcess> {
  const child = spawn(process.execPath, ['-e', WORKER, data]);
  cleanups.push(() => child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  return child;
}

async function kill(child: ChildProcess): Promise<void> {
  child.kill('SIGKILL');
  await once(child, 'exit');
}

async function openWatch(data = folder.path, team = 'team') {
  const lost: unknown[] = [];
  const watch = new DeathWatch(team, async (attempts) => void lost.push(...attempts));
  cleanups.push(() => watch.close());
  await watch.open(data);
  return { watch, lost };
}

/** Returns the code of the first connection that fails. */
async function fillBacklog(worker: string): Promise<unknown> {
  const descriptor = fs.openSync(worker, 'r');
  try {
    for (;;) {
      const socket = connect(`/proc/self/fd/${descriptor}/socket`);
      await once(socket, 'connect');
      socket.destroy();
    }
  } catch (error) {
    return codeOf(error);
  } finally {
    fs.closeSync(descriptor);
  }
}

(process.platform === 'linux' ? describe : describe.skip)('on Linux', () => {
  test('a worker finds the notes of a later one that is killed, also under a long path', async () => {
    const data = join(folder.path, 'long'.repeat(50));
    const { watch, lost } = await openWatch(data);
    const worker = await startWorker(data);
    expect(listFolders(data).map((path) => fs.statSync(path).mode & 0o777)).toEqual([0o700, 0o700]);
    await kill(worker);
    await until(() => listFolders(data).length === 1);
    expect(lost).toEqual([ADDRESS]);
    watch.close();
    expect(listFolders(data)).toEqual([]);
  });

  test('a stalled worker is not taken for dead, even with a full backlog', async () => {
    const worker = await startWorker();
    const [own = ''] = listFolders();
    worker.kill('SIGSTOP');
    const early = await openWatch();
    expect(await fillBacklog(own)).toBe('EAGAIN');
    const late = await openWatch();
    await delay(500);
    expect([...early.lost, ...late.lost]).toEqual([]);
    expect(listFolders()).toContain(own);
    late.watch.close();
    await kill(worker);
    await until(() => early.lost.length > 0);
  });

  test('a copy of a data folder proves no death', async () => {
    const [data, copy] = [join(folder.path, 'data'), join(folder.path, 'copy')];
    await startWorker(data);
    execFileSync('cp', ['-a', data, copy]);
    const { lost } = await openWatch(copy);
    await until(() => listFolders(copy).length === 1);
    expect(lost).toEqual([]);
  });

  test('the notes of another kernel are removed without a report', async () => {
    await kill(await startWorker());
    jest.spyOn(fs, 'readFileSync').mockReturnValueOnce('another boot id');
    const { lost } = await openWatch();
    await until(() => listFolders().length === 1);
    expect(lost).toEqual([]);
  });

  test('a network file system gets no socket and no note', async () => {
    const nfs = Object.assign(fs.statfsSync(folder.path), { type: 0x6969 });
    jest.spyOn(fs, 'statfsSync').mockReturnValue(nfs);
    const { watch } = await openWatch();
    expect(watch.addNote(ADDRESS)).toBeUndefined();
    expect(listFolders()).toEqual([]);
  });

  test('another team removes the notes only when they have expired, and leaves other files', async () => {
    await kill(await startWorker());
    const [dead = ''] = listFolders();
    const { lost } = await openWatch(folder.path, 'other');
    await delay(100);
    const other = folder.write('workers/notes.txt', '');
    for (const path of [other, dead]) fs.utimesSync(path, 0, 0);
    await openWatch(folder.path, 'other');
    await until(() => !fs.existsSync(dead));
    expect(lost).toEqual([]);
    expect(fs.existsSync(other)).toBe(true);
  });
});

test('a worker runs without notes if its data folder is unusable', async () => {
  const { watch } = await openWatch(folder.write('file', ''));
  expect(watch.addNote(ADDRESS)).toBeUndefined();
});

test.each([
  ['STARTED', 1],
  ['CANCEL_REQUESTED', 0],
] as const)('a lost attempt in the state %s gets %i failures', async (name, count) => {
  const state = temporal.api.enums.v1.PendingActivityState[`PENDING_ACTIVITY_STATE_${name}`];
  const fail = jest.fn();
  const client = {
    options: {},
    activity: { fail },
    withAbortSignal: (_signal: AbortSignal, work: () => unknown) => work(),
    workflowService: {
      describeWorkflowExecution: async () => ({ pendingActivities: [{ activityId: 'a', state }] }),
      resetStickyTaskQueue: jest.fn(),
    },
  };
  await endLostAttempts(client as unknown as Client, [ADDRESS], new AbortController().signal);
  expect(fail).toHaveBeenCalledTimes(count);
});
