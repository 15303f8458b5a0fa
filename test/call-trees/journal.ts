/** The record of what the agents have read. It is a folder, so it outlives a killed worker. */
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Views } from './collections';

export interface Read {
  /** The id of a change, a voter or the arbiter. */
  readonly id: number;
  /** Voters and the arbiter have no user's memory. */
  readonly views: Partial<Views>;
}

export class Journal {
  constructor(private readonly folder: string) {}

  record(tree: string, read: Read): void {
    appendFileSync(this.locate(tree), `${JSON.stringify(read)}\n`);
  }

  /** Returns the reads of a tree, with all their repetitions. */
  list(tree: string): Read[] {
    if (!existsSync(this.locate(tree))) return [];
    const lines = readFileSync(this.locate(tree), 'utf8').trimEnd().split('\n');
    return lines.map((line) => JSON.parse(line) as Read);
  }

  /** Returns true only for the first call with these arguments. */
  isFirstVisit(tree: string, id: number): boolean {
    const marker = this.locate(`${tree}.visited-${id}`);
    if (existsSync(marker)) return false;
    writeFileSync(marker, '');
    return true;
  }

  /** Makes the worker die once, after the change `id`. */
  planKill(tree: string, id: number): void {
    writeFileSync(this.locate(`${tree}.kill-${id}`), '');
  }

  killIfPlanned(tree: string, id: number): void {
    const marker = this.locate(`${tree}.kill-${id}`);
    if (!existsSync(marker)) return;
    rmSync(marker);
    process.kill(process.pid, 'SIGKILL');
  }

  private locate(name: string): string {
    return join(this.folder, name);
  }
}
