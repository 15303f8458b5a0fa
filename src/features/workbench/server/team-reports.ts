/** Lists and reads rehearsals, and undos, retries and cancellations by selection. The lists read no answers and no tasks. */
import type { CadreClient } from '../../../assembly/cadre-client';
import { orUnreadable } from '../../../client/listing/unreadable-task';
import { CadreError } from '../../../core/errors/failures';
import { truncate } from '../../../core/text/one-line';
import { flagsOfSelection } from '../../../format/selection-flags';
import { mapConcurrently } from '../../../util/map-concurrently';
import { findBulkReport, listBulkReports } from '../../bulk/client/read-report';
import type { AnyAction, BulkReport } from '../../bulk/core/bulk';
import { readRehearsal } from '../../rehearsal/client/read-rehearsal';
import { RehearsalRecords } from '../../rehearsal/client/rehearsal-records';
import { isRunning } from '../../rehearsal/client/stop-workflows';
import { readStoredRows } from '../../undo/client/effects/list-rows';
import { findSelectionUndo, listSelectionUndos } from '../../undo/client/selection/read-report';
import { UndoRecords } from '../../undo/client/selection/undo-records';
import { type SelectionUndoReport, tokenOfId } from '../../undo/core/selection-undo';
import { formatInput } from '../../undo/format/effect-rows';
import type { ShownEffect, BulkRow, RehearsalRow, ReportPage, ShownRehearsal, UndoRow } from '../list-api';

const READS_AT_ONCE = 8;
const INPUT_LENGTHS = { field: 160, whole: 1000 } as const;

type Scope = Pick<RehearsalRow, 'calls' | 'agents'>;

export class TeamReports {
  /** Small facts that never change, by id. Their records can be large. */
  private readonly scopes = new Map<string, Scope>();
  private readonly flags = new Map<string, string>();

  constructor(private readonly client: CadreClient) {}

  async listRehearsals(single: boolean, limit: number): Promise<ReportPage<RehearsalRow>> {
    const found: { id: string; startedAt: number; scope: Scope | undefined }[] = [];
    for (const { id, startedAt } of await new RehearsalRecords(this.client).list()) {
      const scope = this.scopes.get(id) ?? (await this.readScope(id));
      if ((scope?.calls === 1) === single) found.push({ id, startedAt, scope });
      if (found.length > limit) break;
    }
    const rows = await mapConcurrently(
      found.slice(0, limit),
      READS_AT_ONCE,
      async ({ scope, ...row }): Promise<RehearsalRow> =>
        scope === undefined
          ? { ...row, calls: 0, agents: [], state: 'unreadable' }
          : { ...row, ...scope, ...(await this.readState(row.id)) },
    );
    return { rows, more: found.length > limit };
  }

  async readRehearsal(id: string): Promise<ShownRehearsal> {
    if (!(await new RehearsalRecords(this.client).readPlan(id))) throw this.makeNotFound('rehearsal', id);
    // The state is read first, so that a finished rehearsal never has an earlier report.
    const { state } = await this.readState(id);
    const report = await readRehearsal(this.client, id);
    if (report === undefined) throw this.makeNotFound('rehearsal', id);
    return { ...report, state };
  }

  async listUndos(limit: number): Promise<ReportPage<UndoRow>> {
    const rows: UndoRow[] = [];
    for await (const undo of listSelectionUndos(this.client)) {
      if (rows.length >= limit) return { rows, more: true };
      const flags = this.flags.get(undo.id) ?? (await this.readFlags(undo.id));
      rows.push({ ...undo, ...(flags !== undefined && { flags }) });
    }
    return { rows, more: false };
  }

  async readUndo(id: string): Promise<SelectionUndoReport> {
    const report = await findSelectionUndo(this.client, id);
    if (report === undefined) throw this.makeNotFound('undo', id);
    return report;
  }

  /** Keeps nothing, so that erased data is gone at once. */
  async readEffects(id: string, offset: number, limit: number): Promise<ShownEffect[]> {
    const token = tokenOfId(id);
    const stored = token === undefined ? undefined : await new UndoRecords(this.client, token).readPreview();
    if (stored === undefined) throw this.makeNotFound('undo', id);
    const rows = await readStoredRows(this.client, stored.preview, offset, limit);
    return rows.map((row) => ({
      ...row,
      input: truncate(formatInput(row.input, INPUT_LENGTHS.field), INPUT_LENGTHS.whole),
    }));
  }

  async listBulk(limit: number): Promise<ReportPage<BulkRow>> {
    const found = await listBulkReports(this.client);
    const rows = await mapConcurrently(
      found.slice(0, limit),
      READS_AT_ONCE,
      async (row): Promise<BulkRow> => {
        const read = await orUnreadable(() => findBulkReport(this.client, row.id));
        if ('error' in read || read.value === undefined) return row;
        return {
          ...row,
          flags: flagsOfSelection(read.value.selection).join(' '),
          complete: read.value.complete,
        };
      },
    );
    return { rows, more: found.length > limit };
  }

  async readBulk(id: string): Promise<BulkReport<AnyAction>> {
    const report = await findBulkReport(this.client, id);
    if (report === undefined) throw this.makeNotFound('retry, cancellation or dismissal', id);
    return report;
  }

  private async readState(id: string): Promise<Pick<ShownRehearsal, 'state'> & Pick<RehearsalRow, 'usage'>> {
    const end = await new RehearsalRecords(this.client).readEnd(id);
    if (end?.isFinished) return { state: 'finished', usage: end.usage };
    if (await isRunning(this.client, id)) return { state: 'running' };
    return { state: 'incomplete', ...(end && { usage: end.usage }) };
  }

  private async readScope(id: string): Promise<Scope | undefined> {
    const plan = await orUnreadable(() => new RehearsalRecords(this.client).readPlan(id));
    if ('error' in plan || plan.value === undefined) return undefined;
    const calls = plan.value.calls.filter(({ baseline }) => !baseline);
    this.scopes.set(id, {
      calls: calls.length,
      agents: [...new Set(calls.flatMap(({ ref }) => ref.agent ?? []))],
    });
    return this.scopes.get(id);
  }

  private async readFlags(id: string): Promise<string | undefined> {
    const stored = await orUnreadable(() => new UndoRecords(this.client, tokenOfId(id) ?? id).readPreview());
    if ('error' in stored || stored.value === undefined) return undefined;
    this.flags.set(id, flagsOfSelection(stored.value.preview.selection).join(' '));
    return this.flags.get(id);
  }

  private makeNotFound(kind: string, id: string): CadreError {
    return new CadreError(
      'TaskNotFound',
      `The team "${this.client.cadre}" has no ${kind} "${id}". It may have been deleted or pruned`,
    );
  }
}
