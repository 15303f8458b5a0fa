/**
 * A journal: lines of JSON that are durable before the work continues. Lines that arrive while a write is under
 * way share the next one.
 *
 * 1. A line whose `append` has resolved is read by every later reader, whatever other writes have failed.
 * 2. A writer's `append` resolves only if the writer knows all lines before it. A worker that was given up for
 *    dead therefore cannot continue next to its successor.
 * 3. An encrypted line is skipped only if it is the torn end of a write. Any other unreadable one is an error.
 */
import { randomUUID } from 'node:crypto';
import { mkdir, open, readFile, readdir, rm } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { codeOf } from '../../../core/errors/error-code';
import { CadreError } from '../../../core/errors/failures';
import { type ArtifactStore, FileArtifactStore } from '../../../storage/artifact-store';
import { recordPath } from '../../../storage/artifact-path';
import type { Keyring } from '../../../storage/encryption/keyring';
import { layersOf } from '../../../storage/encryption/overlay';
import { kindOfLine, looksSealed, openLines, sealLines } from '../../../storage/encryption/sealed-lines';
import { folderError } from '../../../storage/disk/folder-error';
import { checkStoreId } from '../../../storage/store-id';
import { syncFolder } from '../../../storage/disk/sync-folder';

/** The end of the lines that a reader has seen. */
export interface JournalPosition {
  readonly part: string;
  readonly length: number;
}

/** The result of a read from a position. */
export interface Excerpt<Content> {
  readonly content: Content;
  /** True if the content starts at the beginning of the journal, and replaces all that the reader has seen. */
  readonly isWhole: boolean;
  /** Undefined if the next read must start at the beginning. */
  readonly end: JournalPosition | undefined;
}

export interface Journal {
  /** Returns the lines of all parts that were written before, in order. */
  read(): Promise<unknown[]>;
  /** Returns the lines after `position`. Returns all lines if there is none, or if another writer has taken over. */
  readAfter(position: JournalPosition | undefined): Promise<Excerpt<unknown[]>>;
  /** Takes over from earlier writers, and returns their lines. */
  claim(): Promise<unknown[]>;
  /** Adds a line of JSON. A function is called when the write begins. Resolves when the line is durable. */
  append(json: string | (() => string)): Promise<void>;
  /** Closes this part. */
  close(): Promise<void>;
  /** Deletes all parts, if the store can delete. */
  remove(): Promise<void>;
}

/** Runs a request to the store, and may repeat it during an outage. */
export type RepeatRequest = <Result>(request: () => Promise<Result>) => Promise<Result>;

/**
 * Opens the journal `name`, as files for a store in a folder, or as records in any other store. An encrypted store
 * keeps its class, so enabling encryption does not change the kind.
 */
export function openJournal(
  artifacts: ArtifactStore,
  name: string,
  repeat: RepeatRequest = (request) => request(),
): Journal {
  const { keyring } = layersOf(artifacts);
  const parts =
    artifacts instanceof FileArtifactStore
      ? new EncryptedParts(
          new FileParts(join(artifacts.folder, recordPath(name)), keyring !== undefined, repeat, () =>
            checkStoreId(artifacts),
          ),
          keyring,
          name,
        )
      : new RecordParts(artifacts, name, repeat);
  return new GroupedJournal(parts);
}

interface Parts {
  read(after?: JournalPosition): Promise<Excerpt<string>>;
  claim(): Promise<string>;
  write(text: string): Promise<void>;
  close(): Promise<void>;
  remove(): Promise<void>;
}

class GroupedJournal implements Journal {
  private waiting: {
    readonly line: string | (() => string);
    readonly done: () => void;
    readonly failed: (error: unknown) => void;
  }[] = [];
  private writing = false;

  constructor(private readonly parts: Parts) {}

  async read(): Promise<unknown[]> {
    return parsed((await this.parts.read()).content);
  }

  async readAfter(position: JournalPosition | undefined): Promise<Excerpt<unknown[]>> {
    const excerpt = await this.parts.read(position);
    return { ...excerpt, content: parsed(excerpt.content) };
  }

  async claim(): Promise<unknown[]> {
    return parsed(await this.parts.claim());
  }

  append(line: string | (() => string)): Promise<void> {
    return new Promise((done, failed) => {
      this.waiting.push({ line, done, failed });
      if (this.writing) return;
      this.writing = true;
      setImmediate(() => void this.flush());
    });
  }

  close(): Promise<void> {
    return this.parts.close();
  }

  remove(): Promise<void> {
    return this.parts.remove();
  }

  private async flush(): Promise<void> {
    while (this.waiting.length > 0) {
      const group = this.waiting;
      this.waiting = [];
      try {
        await this.parts.write(
          group.map(({ line }) => `${typeof line === 'string' ? line : line()}\n`).join(''),
        );
        for (const { done } of group) done();
      } catch (error) {
        for (const { failed } of group) failed(error);
      }
      // The work that this write has released can join the next one.
      await nextTurn();
    }
    this.writing = false;
  }
}

function parsed(text: string): unknown[] {
  return text.split('\n').flatMap((line) => {
    try {
      return line === '' || line.startsWith('#') ? [] : [JSON.parse(line) as unknown];
    } catch {
      // A killed worker or a failed write may leave an incomplete line. Nothing continued from it.
      return [];
    }
  });
}

/** Line before the text that continues a journal. It shows that the line before it may be torn. */
const CONTINUED = '#\n';

/** Encrypts each write as one line. Without a keyring, it writes clear lines and refuses encrypted ones. */
class EncryptedParts implements Parts {
  private readonly context: string;

  constructor(
    private readonly parts: Parts,
    private readonly keyring: Keyring | undefined,
    private readonly name: string,
  ) {
    this.context = `journal:${name}`;
  }

  async read(after?: JournalPosition): Promise<Excerpt<string>> {
    const excerpt = await this.parts.read(after);
    const { content, isWhole } = excerpt;
    const lines = this.keyring === undefined ? [] : content.split('\n').filter((line) => line !== '');
    // Only the lines around it show whether a line that is not encrypted is torn or was changed.
    const isDoubtful = (isWhole ? lines.slice(-1) : lines).some((line) => kindOfLine(line) !== 'sealed');
    if (isDoubtful && !isWhole) return this.read();
    return { content: await this.decrypt(content), isWhole, end: isDoubtful ? undefined : excerpt.end };
  }

  async claim(): Promise<string> {
    return this.decrypt(await this.parts.claim());
  }

  async write(text: string): Promise<void> {
    const { keyring, context } = this;
    return this.parts.write(keyring === undefined ? text : `${await sealLines(keyring, text, context)}\n`);
  }

  close(): Promise<void> {
    return this.parts.close();
  }

  remove(): Promise<void> {
    return this.parts.remove();
  }

  private async decrypt(text: string): Promise<string> {
    const lines = text.split('\n').filter((line) => line !== '');
    // Torn lines before the first encrypted one are skipped, because earlier versions did not mark them.
    const first = lines.findIndex(looksSealed);
    if (first === -1) return text;
    const opened = lines.map(async (line, index) => {
      if (kindOfLine(line) === 'sealed') return openLines(this.keyring, line, this.context);
      const isLast = lines[index + 1]?.startsWith('#') ?? true;
      if (index < first || isLast || line.startsWith('#') || parsed(line).length > 0) return [line];
      throw new CadreError('DecryptionFailed', `The journal ${this.name} was changed`);
    });
    return (await Promise.all(opened)).flat().join('\n');
  }
}

function superseded(name: string): CadreError {
  return new CadreError('ArtifactsUnavailable', `Another worker has taken over the journal ${name}`);
}

/**
 * An empty folder among the files of an encrypted journal. Earlier versions would skip the encrypted lines, run the
 * rows again and remove the journal. They try to read this folder as a file, and fail.
 */
const BARRIER = '000000.jsonl';

/**
 * One file for each writer. The writer of the last file owns the journal. A first line `#N` means that its
 * writer has read N characters of the earlier files. Readers ignore the rest of those files.
 */
class FileParts implements Parts {
  private file: Promise<FileHandle> | undefined;
  private name = '';
  /** Text that goes before the next line. */
  private prefix = '';

  constructor(
    private readonly folder: string,
    private readonly isEncrypted: boolean,
    private readonly repeat: RepeatRequest,
    private readonly beforeRead: () => Promise<void>,
  ) {}

  async read(after?: JournalPosition): Promise<Excerpt<string>> {
    await this.beforeRead();
    const names = await this.names();
    if (after !== undefined && after.part === names.at(-1)) return this.readRest(after);
    let all = '';
    let end: JournalPosition | undefined;
    for (const name of names) {
      // The journal may be deleted while a client reads it.
      const bytes = await readFile(join(this.folder, name)).catch(unlessMissing(Buffer.alloc(0)));
      const text = bytes.toString('utf8');
      const [header = '', length = all.length] = /^#(\d+)\n/.exec(text) ?? [];
      // A line that was cut off must not swallow the first line of the next part.
      if (text !== '') all = `${all.slice(0, Number(length))}\n${text.slice(header.length)}`;
      // Without a header, the earlier files may still grow.
      end = header !== '' && text.endsWith('\n') ? { part: name, length: bytes.length } : undefined;
    }
    return { content: all, isWhole: true, end };
  }

  /** Leaves an incomplete last line to the next read. */
  private async readRest({ part, length }: JournalPosition): Promise<Excerpt<string>> {
    const rest = await readFrom(join(this.folder, part), length).catch(unlessMissing(Buffer.alloc(0)));
    const complete = rest.lastIndexOf('\n') + 1;
    const content = rest.toString('utf8', 0, complete);
    return { content, isWhole: false, end: { part, length: length + complete } };
  }

  async claim(): Promise<string> {
    await this.use(() => Promise.resolve());
    const { content: text } = await this.read();
    this.prefix = `#${text.length}\n${text === '' ? '' : CONTINUED}`;
    return text;
  }

  async write(text: string): Promise<void> {
    const { prefix } = this;
    // A failed write may leave a part of a line.
    this.prefix = `\n${CONTINUED}`;
    const bytes = Buffer.from(prefix + text);
    // A repeated write continues after the bytes that a full disk has taken.
    let written = 0;
    await this.repeat(() =>
      this.use(async (file) => {
        while (written < bytes.length) written += (await file.write(bytes, written)).bytesWritten;
      }),
    );
    // A sync is never repeated, because its second success would not prove that the data is on the disk.
    const [names] = await Promise.all([
      this.repeat(() => this.use(() => this.names())),
      this.use((file) => file.datasync()),
    ]);
    this.prefix = '';
    if (names.at(-1) !== this.name) throw superseded(this.folder);
  }

  private async use<Result>(work: (file: FileHandle) => Promise<Result>): Promise<Result> {
    try {
      return await work(await (this.file ??= this.create()));
    } catch (cause) {
      throw folderError(this.folder, cause);
    }
  }

  async close(): Promise<void> {
    const { file } = this;
    this.file = undefined;
    await (await file?.catch(() => undefined))?.close();
  }

  async remove(): Promise<void> {
    await this.close();
    await rm(this.folder, { recursive: true, force: true });
  }

  private async names(): Promise<string[]> {
    const names = await readdir(this.folder).catch(unlessMissing<string[]>([]));
    return names.filter((name) => name.endsWith('.jsonl') && name !== BARRIER).sort();
  }

  /** The names of a new file and of its folder are durable before the first line is. */
  private async create(): Promise<FileHandle> {
    await mkdir(this.isEncrypted ? join(this.folder, BARRIER) : this.folder, { recursive: true });
    for (let number = (await this.names()).length + 1; ; number += 1) {
      try {
        this.name = `${String(number).padStart(6, '0')}.jsonl`;
        const file = await open(join(this.folder, this.name), 'ax');
        await syncFolder(this.folder);
        await syncFolder(dirname(this.folder));
        return file;
      } catch (error) {
        if (codeOf(error) !== 'EEXIST') throw error;
      }
    }
  }
}

async function readFrom(path: string, start: number): Promise<Buffer> {
  const file = await open(path);
  try {
    const bytes = Buffer.allocUnsafe(Math.max(0, (await file.stat()).size - start));
    return bytes.subarray(0, (await file.read(bytes, 0, bytes.length, start)).bytesRead);
  } finally {
    await file.close();
  }
}

function unlessMissing<Value>(value: Value): (error: unknown) => Value {
  return (error) => {
    if (codeOf(error) === 'ENOENT') return value;
    throw error;
  };
}

/** One record for each write. Records are numbered without gaps. A writer whose next number is taken has lost the journal. */
class RecordParts implements Parts {
  private next = 1;
  /** Tells the records of two writers apart if their lines are equal. */
  private readonly writer = randomUUID();
  private readonly texts: string[] = [];
  /** Contents of failed writes under the number {@link next}. One of them may have been stored. */
  private unsure: Buffer[] = [];
  private reading: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly name: string,
    private readonly repeat: RepeatRequest,
  ) {}

  /** Fetches only the records that are new since the last read. */
  async read(after?: JournalPosition): Promise<Excerpt<string>> {
    const read = this.reading.then(() => this.readNew());
    this.reading = read.catch(() => undefined);
    await read;
    const { texts, writer: part } = this;
    const from = after?.part === part ? after.length : 0;
    return {
      content: texts.slice(from).join('\n'),
      isWhole: from === 0,
      end: { part, length: texts.length },
    };
  }

  async claim(): Promise<string> {
    return (await this.read()).content;
  }

  async write(text: string): Promise<void> {
    const content = Buffer.from(`#${this.writer}\n${text}`);
    for (;;) {
      this.unsure.push(content);
      const stored = await this.repeat(() => this.artifacts.record(this.nameOf(this.next), content));
      const own = this.unsure.findLast((one) => one.equals(stored));
      this.unsure = [];
      if (own === undefined) throw superseded(this.name);
      this.next += 1;
      this.texts.push(own.toString('utf8'));
      if (own === content) return;
    }
  }

  /** Looks past missing numbers, because 0.1.0+2 left a gap after each failed write. */
  private async readNew(): Promise<void> {
    for (let length = LOOK_AHEAD; ; length = READ_AT_ONCE) {
      const names = Array.from({ length }, (_, index) => this.nameOf(this.next + index));
      const parts = await Promise.all(names.map((name) => this.artifacts.recall(name)));
      const found = parts.slice(0, parts.findLastIndex((part) => part !== undefined) + 1);
      if (found.length === 0) return;
      for (const part of found) {
        // A writer may have stored the record between two of these requests.
        const content = part ?? (await this.artifacts.recall(this.nameOf(this.next)));
        if (content !== undefined) this.texts.push(Buffer.from(content).toString('utf8'));
        this.next += 1;
      }
    }
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Stores that are not folders keep their records. */
  remove(): Promise<void> {
    return Promise.resolve();
  }

  private nameOf(number: number): string {
    return journalRecord(this.name, number);
  }
}

/** Returns the name of a journal's record in a store that is not a folder. The first number is 1. */
export function journalRecord(journal: string, number: number): string {
  return `${journal}/${String(number).padStart(6, '0')}`;
}

const LOOK_AHEAD = 3;
const READ_AT_ONCE = 16;
