import { randomUUID } from 'node:crypto';
import { appendFileSync, closeSync, openSync, readSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export type Cells = Readonly<Record<string, unknown>>;

/** The file is written and read in blocks of about this size, because a system call per row is slow. */
const BLOCK_BYTES = 64 * 1024;

/** Keeps cells by row number in a temporary file, because the rows of a batch may not fit into memory. */
export class RowSpool {
  /** Column names in the order of their first appearance. */
  readonly columns = new Set<string>();
  isAscii = true;
  private readonly places = new Map<number, readonly [position: number, length: number]>();
  private readonly file: number;
  private size = 0;
  private unwritten = '';
  private block = { position: 0, bytes: Buffer.alloc(0) };

  constructor() {
    const path = join(tmpdir(), `cadre-${randomUUID()}`);
    this.file = openSync(path, 'ax+', 0o600);
    // The open file stays usable, and a killed process leaves nothing behind.
    unlinkSync(path);
  }

  set(row: number, cells: Cells): void {
    const json = JSON.stringify(cells);
    const length = Buffer.byteLength(json);
    this.unwritten += json;
    if (this.unwritten.length >= BLOCK_BYTES) this.flush();
    this.places.set(row, [this.size, length]);
    this.size += length;
    this.isAscii &&= length === json.length;
    for (const column of Object.keys(cells)) this.columns.add(column);
  }

  /** Returns one value per column. */
  get(row: number): unknown[] {
    const [position, length] = this.places.get(row) ?? [0, 0];
    const cells = (length === 0 ? {} : JSON.parse(this.read(position, length))) as Cells;
    return [...this.columns].map((column) => (Object.hasOwn(cells, column) ? cells[column] : undefined));
  }

  close(): void {
    closeSync(this.file);
  }

  private flush(): void {
    if (this.unwritten !== '') appendFileSync(this.file, this.unwritten);
    this.unwritten = '';
  }

  private read(position: number, length: number): string {
    if (position < this.block.position || position + length > this.block.position + this.block.bytes.length) {
      this.flush();
      const bytes = Buffer.allocUnsafe(Math.max(length, BLOCK_BYTES));
      this.block = {
        position,
        bytes: bytes.subarray(0, readSync(this.file, bytes, 0, bytes.length, position)),
      };
    }
    const start = position - this.block.position;
    return this.block.bytes.toString('utf8', start, start + length);
  }
}
