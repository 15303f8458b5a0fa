import { randomUUID } from 'node:crypto';
import { appendFileSync, closeSync, openSync, readSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export type Cells = Readonly<Record<string, unknown>>;

/** Keeps cells by row number in a temporary file, because the rows of a batch may not fit into memory. */
export class RowSpool {
  /** Column names in the order of their first appearance. */
  readonly columns = new Set<string>();
  isAscii = true;
  private readonly places = new Map<number, readonly [position: number, length: number]>();
  private readonly file: number;
  private size = 0;

  constructor() {
    const path = join(tmpdir(), `cadre-${randomUUID()}`);
    this.file = openSync(path, 'ax+', 0o600);
    // The open file stays usable, and a killed process leaves nothing behind.
    unlinkSync(path);
  }

  set(row: number, cells: Cells): void {
    const json = JSON.stringify(cells);
    const length = Buffer.byteLength(json);
    appendFileSync(this.file, json);
    this.places.set(row, [this.size, length]);
    this.size += length;
    this.isAscii &&= length === json.length;
    for (const column of Object.keys(cells)) this.columns.add(column);
  }

  /** Returns one value per column. */
  get(row: number): unknown[] {
    const [position, length] = this.places.get(row) ?? [0, 0];
    const bytes = Buffer.alloc(length);
    readSync(this.file, bytes, 0, length, position);
    const cells = JSON.parse(bytes.toString() || '{}') as Cells;
    return [...this.columns].map((column) => (Object.hasOwn(cells, column) ? cells[column] : undefined));
  }

  close(): void {
    closeSync(this.file);
  }
}
