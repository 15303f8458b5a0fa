/**
 * Keeps the notes of this worker in the row of its session.
 *
 * 1. `stored` has every note that a watcher may get from `row`. Their removal resolves only after its commit.
 * 2. A watcher deletes a row before it ends the attempts in it. If the row is gone, those attempts may be retried at any
 *    moment, so the removal of their notes rejects.
 * 3. Changes run one at a time, and each one writes all notes. A new note is written at once, because the attempt keeps its
 *    timeout if a kill comes first. The removal for an ended attempt is delayed, and so is a new note among very many.
 */
import { type NoteRemover, NoteTaken } from '../../activities/attempt/attempt-note';
import type { AttemptAddress } from '../../activities/attempt/scope';
import { recordContext } from '../../storage/encryption/encrypt-artifacts';
import { type Keyring, isSealed } from '../../storage/encryption/keyring';
import type { Database, Query } from '../../storage/postgres/database';
import { type LockSession, takeRow } from '../../storage/postgres/lock-session';

/** Time in ms for which a delayed change waits, so that it can share a write. */
const WRITE_DELAY = 500;
/** Above this number of notes, a write for each new one would cost the database too much. */
const MANY_NOTES = 100;

interface Note {
  readonly address: AttemptAddress;
  readonly onCutOff: ((isCutOff: boolean) => void) | undefined;
  isTaken: boolean;
}

export class DatabaseNotes {
  private readonly wanted = new Set<Note>();
  private stored = new Set<Note>();
  private readonly cutOff = new Set<Note>();
  private row: string | undefined;
  private session: LockSession | undefined;
  private lastChange: Promise<unknown> = Promise.resolve();
  private isWriteQueued = false;
  private isWriteDelayed = false;

  constructor(
    private readonly database: Database,
    private readonly keyring: Keyring | undefined,
  ) {}

  get isEmpty(): boolean {
    return this.wanted.size === 0;
  }

  add(address: AttemptAddress, onCutOff: Note['onCutOff']): NoteRemover {
    const note: Note = { address, onCutOff, isTaken: false };
    this.wanted.add(note);
    if (this.wanted.size > MANY_NOTES) this.writeLater();
    else this.queueWrite();
    return async ({ inBackground = false } = {}) => {
      this.wanted.delete(note);
      if (inBackground) return this.writeLater();
      if (this.stored.has(note)) await this.enqueue(() => this.withdraw(note));
      if (note.isTaken) throw new NoteTaken();
    };
  }

  /** Moves the notes to the row of a new session. Rejects if that session fails. */
  async attach(session: LockSession): Promise<void> {
    await this.enqueue(async () => {
      await this.deleteRow((path) => session.take(path));
      this.session = session;
      this.row = session.path;
      await this.write();
    });
    session.ended.throwIfAborted();
    for (const note of this.cutOff) if (!note.isTaken) note.onCutOff?.(false);
    this.cutOff.clear();
  }

  /** Deletes the row before `session` closes. */
  detach(session: LockSession): Promise<void> {
    return this.enqueue(async () => {
      this.session = undefined;
      await this.deleteRow((path) => session.take(path));
    });
  }

  /** Notifies the attempts whose notes are in a row without a lock. */
  reportCutOff(): void {
    for (const note of this.stored.intersection(this.wanted).difference(this.cutOff)) {
      this.cutOff.add(note);
      note.onCutOff?.(true);
    }
  }

  private enqueue(change: () => Promise<void>): Promise<void> {
    const result = this.lastChange.then(change);
    this.lastChange = result.catch(() => undefined);
    return result;
  }

  private queueWrite(): void {
    if (this.isWriteQueued) return;
    this.isWriteQueued = true;
    void this.enqueue(() => {
      this.isWriteQueued = false;
      return this.write();
    });
  }

  private writeLater(): void {
    if (this.isWriteDelayed) return;
    this.isWriteDelayed = true;
    setTimeout(() => {
      this.isWriteDelayed = false;
      this.queueWrite();
    }, WRITE_DELAY).unref();
  }

  /** Uses the pool if the session has ended. Throws ArtifactsUnavailable. */
  private async withdraw(note: Note): Promise<void> {
    if (this.stored.has(note)) await this.write();
    if (!this.stored.has(note)) return;
    const query: Query = (sql, values) => this.database.query('ArtifactsUnavailable', sql, values);
    await this.deleteRow((path) => takeRow(this.database, query, path));
  }

  /** Never rejects. A failure closes the session, and the next one writes the notes again. */
  private async write(): Promise<void> {
    const { session, stored } = this;
    if (session === undefined || session.ended.aborted) return;
    const notes = new Set([...this.wanted].filter(({ isTaken }) => !isTaken));
    if (notes.symmetricDifference(stored).size === 0) return;
    this.stored = stored.union(notes);
    try {
      if (await session.write(await this.encode(session.path, notes))) this.stored = notes;
      else session.close();
    } catch {
      session.close();
    }
  }

  private async deleteRow(take: (path: string) => Promise<Buffer | undefined>): Promise<void> {
    if (this.row === undefined) return;
    const isTaken = (await take(this.row)) === undefined;
    for (const note of this.stored) note.isTaken = isTaken;
    this.stored = new Set();
    this.row = undefined;
  }

  private async encode(path: string, notes: ReadonlySet<Note>): Promise<Uint8Array> {
    if (notes.size === 0) return new Uint8Array();
    const content = Buffer.from(JSON.stringify([...notes].map(({ address }) => address)));
    return this.keyring?.seal(content, recordContext(path)) ?? content;
  }

  /** Returns the notes in another worker's row. Throws if its key is missing. */
  async decode(path: string, content: Uint8Array): Promise<AttemptAddress[]> {
    const clear = isSealed(content) ? await this.keyring?.open(content, recordContext(path)) : content;
    return JSON.parse(Buffer.from(clear ?? content).toString()) as AttemptAddress[];
  }
}
