/**
 * Finds the attempts of workers that have died on this machine. The workers of a team keep idle connections to each
 * other, so nothing is polled. Any error here leaves the attempts to their heartbeat timeout.
 */
import { type FSWatcher, watch } from 'node:fs';
import { type Socket, connect, createServer } from 'node:net';
import type { NoteStore } from '../../activities/attempt/attempt-note';
import type { AttemptAddress } from '../../activities/attempt/scope';
import { codeOf } from '../../core/errors/error-code';
import { dataFolder } from '../../storage/folders';
import { pause } from '../../util/waiting';
import { WorkerFolders } from './worker-folders';

/** Time in ms in which Temporal notices that a dead worker's polls have ended. Otherwise one could get the retry. */
const RECONNECT_DELAY = 250;

const ignore = (): void => undefined;

export class DeathWatch implements NoteStore {
  private folders: WorkerFolders | undefined;
  private watcher: FSWatcher | undefined;
  private readonly server = createServer((socket) => this.track(socket));
  private readonly sockets = new Set<Socket>();
  private readonly followed = new Set<string>();
  private readonly closing = new AbortController();

  constructor(
    private readonly team: string,
    private readonly onLost: (attempts: readonly AttemptAddress[], signal: AbortSignal) => Promise<void>,
  ) {}

  /** Never rejects. If the machine or the data folder cannot prove a death, the watch does nothing. */
  async open(data?: string): Promise<void> {
    try {
      this.folders = new WorkerFolders(data ?? dataFolder(), this.team);
      await this.folders.register(this.server.on('error', ignore).unref());
    } catch {
      return this.close();
    }
    try {
      this.watcher = watch(this.folders.path, { persistent: false }, () => this.scan()).on('error', ignore);
    } catch {
      // At the limit of inotify, this worker follows only those that have started before it.
    }
    this.scan();
  }

  addNote(address: AttemptAddress): (() => void) | undefined {
    try {
      return this.folders?.addNote(address);
    } catch {
      return undefined;
    }
  }

  /** Never throws. */
  close(): void {
    const { folders } = this;
    this.folders = undefined;
    this.closing.abort();
    this.watcher?.close();
    try {
      folders?.close();
      this.server.close();
    } catch {
      // Notes may remain, so the socket stays open until the process ends.
    }
    for (const socket of this.sockets) socket.destroy();
  }

  private scan(): void {
    const { folders, followed } = this;
    if (folders === undefined) return;
    try {
      for (const name of folders.listOthers().filter((other) => !followed.has(other))) {
        followed.add(name);
        this.follow(folders, name)
          .finally(() => followed.delete(name))
          .catch(ignore);
      }
    } catch {
      // The next change of the folder starts another scan.
    }
  }

  /** Waits until a worker has ended, reports its attempts and removes its folder. */
  private async follow(folders: WorkerFolders, name: string): Promise<void> {
    const { signal } = this.closing;
    let code = await this.stayConnected(folders.locateSocket(name));
    // A living worker closes connections too, as when it has no file descriptor left.
    while (code === undefined || code === 'ECONNRESET') {
      await pause(RECONNECT_DELAY, signal);
      if (signal.aborted) return;
      code = await this.stayConnected(folders.locateSocket(name));
    }
    if (signal.aborted || (code !== 'ECONNREFUSED' && code !== 'ENOENT')) return;
    if (code === 'ECONNREFUSED') await this.onLost(folders.readLostAttempts(name), signal);
    if (!signal.aborted) folders.remove(name);
  }

  /** Resolves when the connection has ended, with the code of its error if it had one. */
  private stayConnected(path: string): Promise<unknown> {
    const socket = connect(path);
    this.track(socket);
    return new Promise((resolve) => {
      socket.on('error', (error) => resolve(codeOf(error))).on('close', () => resolve(undefined));
    });
  }

  private track(socket: Socket): void {
    this.sockets.add(socket);
    socket.on('error', ignore).on('close', () => this.sockets.delete(socket));
    socket.unref();
  }
}
