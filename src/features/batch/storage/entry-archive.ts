import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

/** Number of characters that are compressed together. */
const CHUNK_LENGTH = 128 * 1024;

/** The entries of a range as gzipped lines. They are compressed while the range runs, so their text is soon freed. */
export class EntryArchive {
  /** Members of a gzip file. `gunzip` returns their joined text. */
  private readonly members: Promise<Buffer>[] = [];
  private lines: string[] = [];
  private length = 0;

  add(line: string): void {
    if (this.length >= CHUNK_LENGTH) this.compress();
    this.lines.push(line);
    this.length += line.length;
  }

  async toBytes(): Promise<Buffer> {
    if (this.lines.length > 0 || this.members.length === 0) this.compress();
    return Buffer.concat(await Promise.all(this.members));
  }

  private compress(): void {
    const lines = this.members.length === 0 ? this.lines : ['', ...this.lines];
    const member = promisify(gzip)(lines.join('\n'), { level: 1 });
    // The caller of `toBytes` gets the error.
    member.catch(() => undefined);
    this.members.push(member);
    this.lines = [];
    this.length = 0;
  }
}
