import { stripVTControlCharacters } from 'node:util';
import type { BatchStart } from '../client';
import { formatChanges } from '../format/batch-start';
import type { BatchCheck } from '../worker/check-batch';
import { Output, count } from '../../../cli-kit/output';

const KINDS = { new: 'new', continued: 'continued', done: 'already done' } as const;
const ROWS_SHOWN = 20;

/** Writes the state of the batch first. Lines about the server and the worker wait for it; download progress does not. */
export class StartOutput extends Output {
  private held: string[] | undefined = [];
  private facts = {};

  override line(text = ''): void {
    if (this.held && (this.held.length > 0 || stripVTControlCharacters(text).startsWith('✓')))
      this.held.push(text);
    else super.line(text);
  }

  override value(value: object): void {
    super.value({ ...value, ...this.facts });
  }

  /** Writes `first`, then the waiting lines. */
  release(...first: string[]): void {
    const lines = [...first, ...(this.held ?? [])];
    this.held = undefined;
    for (const line of lines) this.line(line);
  }

  start(start: BatchStart, check: BatchCheck | undefined): void {
    const { id, kind, rows, changes, agentsChanged, outdated, warnings } = start;
    const mark = this.paint('yellow', '!');
    this.facts = { start, check };
    this.release(
      `  batch   ${id}: ${count(rows, 'row')}, ${KINDS[kind]}${changes ? ` (${formatChanges(changes)})` : ''}${formatAgents(start)}`,
    );
    if (agentsChanged)
      this.line(
        `${mark} Finished rows keep the results of the earlier agents. To run all rows again, choose another --id.`,
      );
    for (const warning of warnings) this.line(`${mark} ${warning}`);
    if (outdated.length === 0) return;
    const more = outdated.length > ROWS_SHOWN ? ', … (--json prints all)' : '';
    this.line(
      `${mark} These changed rows keep their earlier input, because their effects still stand: ${outdated.slice(0, ROWS_SHOWN).join(', ')}${more}`,
    );
    this.line(
      '  → To run them with the new input, add --rerun-changed. Their earlier effects are not undone.',
    );
  }
}

function formatAgents({ kind, agentsChanged }: BatchStart): string {
  if (kind === 'new') return '';
  if (agentsChanged === undefined) return '; the agents cannot be compared';
  return agentsChanged ? '; the agents or tasks have changed since it started' : '; same agents';
}
