/**
 * Adds the agents, owners, errors and outcomes of undos that memos lack to the rows of a list.
 *
 * 1. An ended task is read once. A running task is read again when its age has doubled, or when it starts or stops waiting for a person.
 * 2. If a task cannot be read, its row keeps the labels of its memo until a later attempt.
 */
import type { CadreClient } from '../../../assembly/cadre-client';
import { readLabels } from '../../../client/listing/read-labels';
import { readThreadOfTask } from '../../../client/listing/read-thread';
import { type ListedTask, type TaskSummary, withLabels } from '../../../client/task/list-tasks';
import { failureInfo } from '../../../core/errors/failure-info';
import { type TaskLabels, shortError } from '../../../core/task/labels';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { mapConcurrently } from '../../../util/map-concurrently';
import { errorOfRun } from '../../batch/client/batch-workflow';
import { readUndoExtent } from './undo-extent';

const READS_AT_ONCE = 8;
const KEPT_MAXIMUM = 10_000;
/** Shortest time in ms between two reads of a running task. */
const AGE_MINIMUM = 5000;
const RETRY_AFTER = 30_000;

/** A row of a list. Without its `execution`, the server is asked for it. */
export type ListRow = Pick<ListedTask, 'summary'> & Partial<ListedTask>;

interface Entry {
  readonly labels: Promise<TaskLabels | undefined>;
  until: number;
}

export class ListLabels {
  private readonly entries = new Map<string, Entry>();

  constructor(private readonly client: CadreClient) {}

  fill(rows: readonly ListRow[]): Promise<TaskSummary[]> {
    return mapConcurrently(rows, READS_AT_ONCE, async (row) => {
      const labels = row.summary.unreadable ? undefined : await this.recall(row);
      return labels === undefined ? row.summary : withLabels(row.summary, labels);
    });
  }

  private recall(row: ListRow): Entry['labels'] {
    const task = row.summary;
    const now = Date.now();
    const key = `${task.runId} ${task.status} ${task.needsAttention} ${task.undo}`;
    const known = this.entries.get(key);
    if (known !== undefined && now < known.until) return known.labels;
    const entry: Entry = {
      until: task.status === 'running' ? now + Math.max(AGE_MINIMUM, now - task.startedAt) : Infinity,
      labels: this.read(row).catch(() => {
        entry.until = now + RETRY_AFTER;
        return undefined;
      }),
    };
    if (this.entries.size >= KEPT_MAXIMUM) this.entries.clear();
    this.entries.set(key, entry);
    return entry.labels;
  }

  private async read({ summary, execution }: ListRow): Promise<TaskLabels> {
    const { id, runId, kind, status, undo, owner, agents = [] } = summary;
    const { temporal, cadre } = this.client;
    // The agents of a batch that call no model are only in the logs of its rows, which are too many to read.
    const labels =
      kind === 'batch'
        ? {}
        : await readLabels(temporal, execution ?? (await temporal.workflow.getHandle(id, runId).describe()));
    return {
      ...labels,
      ...(status === 'failed' &&
        !labels.error && { error: shortError(failureInfo(await errorOfRun(temporal, id, runId))) }),
      ...(undo === 'done' && omitUndefined({ undone: await readUndoExtent(temporal, id, kind === 'batch') })),
      // The memo of a queued turn names an agent that has not run yet.
      agents: [...new Set([...(labels.agents ?? []), ...agents])],
      ...(owner === undefined && (await readThreadOfTask(this.client, cadre, id))),
    };
  }
}
