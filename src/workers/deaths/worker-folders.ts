/**
 * The folders in which the workers of a machine keep a listening socket and the notes of their attempts.
 *
 * Linux keeps the socket of a stalled process, and reports a full backlog as EAGAIN. So a refused connection proves a
 * death, except in the following cases.
 *
 * 1. The socket is on a network file system, or on a host's folder in a sandbox. Only local file systems are used.
 * 2. The socket is a copy, or belongs to another kernel. A folder's name has a fingerprint of the original.
 * 3. The worker does not listen yet, or no longer. Its folder has that name only in between.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import type { Server } from 'node:net';
import { join } from 'node:path';
import type { AttemptAddress } from '../../activities/attempt/scope';
import { codeOf } from '../../core/errors/error-code';
import { digest } from '../../util/digest';

/** The types that `statfs` reports. */
const LOCAL_FILE_SYSTEMS = {
  ext4: 0xef53,
  xfs: 0x58465342,
  btrfs: 0x9123683e,
  zfs: 0x2fc12fc1,
  f2fs: 0xf2f52010,
  tmpfs: 0x01021994,
  overlay: 0x794c7630,
};
/** A digest of the team, a random id and the fingerprint. The data folder may be a project with its own `workers`. */
const FOLDER_NAME = /^[0-9a-f]{16}-[0-9a-f]{16}(-[0-9a-f]{16})?$/;
/** Time in ms after its last change at which any team may remove the folder of a dead worker. */
const EXPIRY = 24 * 60 * 60 * 1000;

export class WorkerFolders {
  /** The path through the descriptor is short enough for a socket, and stays valid if the data folder is moved. */
  readonly path: string;
  private readonly team: string;
  private readonly descriptor: number;
  private readonly boot = fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8');
  private own: string;
  private notes = 0;
  private isClosed = false;

  /** Throws unless this is Linux, and `data` is on a local file system. */
  constructor(data: string, team: string) {
    const root = join(data, 'workers');
    fs.mkdirSync(data, { recursive: true });
    fs.mkdirSync(root, { recursive: true, mode: 0o700 });
    if (!Object.values(LOCAL_FILE_SYSTEMS).includes(fs.statfsSync(root).type))
      throw new Error(`${root} is not on a local file system`);
    this.team = digest(team, 16);
    this.own = `${this.team}-${randomBytes(8).toString('hex')}`;
    this.descriptor = fs.openSync(root, 'r');
    this.path = `/proc/self/fd/${this.descriptor}`;
  }

  /** Creates this worker's folder, and makes `server` listen in it. */
  async register(server: Server): Promise<void> {
    fs.mkdirSync(join(this.path, this.own), { mode: 0o700 });
    // Without `exclusive`, the primary process of a Node.js cluster would own the socket.
    await once(server.listen({ path: this.locateSocket(this.own), exclusive: true }), 'listening');
    const name = `${this.own}-${this.readFingerprint(this.own)}`;
    fs.renameSync(join(this.path, this.own), join(this.path, name));
    this.own = name;
  }

  /** Returns the folders of the team's other registered workers, and all expired folders. */
  listOthers(): string[] {
    return fs.readdirSync(this.path).filter((name) => {
      const match = FOLDER_NAME.exec(name);
      if (match === null || name === this.own) return false;
      if (name.startsWith(this.team) && match[1] !== undefined) return true;
      const stats = fs.statSync(join(this.path, name), { throwIfNoEntry: false });
      return stats !== undefined && Date.now() - stats.mtimeMs > EXPIRY;
    });
  }

  locateSocket(name: string): string {
    return join(this.path, name, 'socket');
  }

  /** Returns a function that removes the note. Both are synchronous, so no effect can begin while a note is in flight. */
  addNote(address: AttemptAddress): () => void {
    this.notes += 1;
    const file = join(this.path, this.own, `${this.notes}.json`);
    fs.writeFileSync(file, JSON.stringify(address), { mode: 0o600 });
    return () => {
      try {
        if (!this.isClosed) fs.unlinkSync(file);
      } catch (error) {
        if (codeOf(error) !== 'ENOENT') throw error;
      }
    };
  }

  /** Returns the notes in a folder whose socket has refused a connection, or none if that proves nothing. */
  readLostAttempts(name: string): AttemptAddress[] {
    if (!name.startsWith(this.team) || !name.endsWith(this.readFingerprint(name))) return [];
    const files = fs.readdirSync(join(this.path, name)).filter((file) => file.endsWith('.json'));
    return files.flatMap((file) => {
      try {
        return [JSON.parse(fs.readFileSync(join(this.path, name, file), 'utf8')) as AttemptAddress];
      } catch {
        // The worker has died while it wrote this note, or another worker has removed it.
        return [];
      }
    });
  }

  remove(name: string): void {
    fs.rmSync(join(this.path, name), { recursive: true, force: true });
  }

  /** Removes this worker's folder. If that throws, the worker must keep listening. */
  close(): void {
    this.remove(this.own);
    this.isClosed = true;
    fs.closeSync(this.descriptor);
  }

  private readFingerprint(name: string): string {
    const { dev } = fs.fstatSync(this.descriptor, { bigint: true });
    const { ino } = fs.statSync(this.locateSocket(name), { bigint: true });
    return digest(`${this.boot} ${dev} ${ino}`, 16);
  }
}
