import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadDataConverter } from '@temporalio/common/lib/internal-non-workflow/index';
import { type HistoryEvent, eventFromJson } from '../../src/client/event-log/history-decoder';
import { type Exported, exportLines } from '../../src/client/event-log/history-export';
import type { ExportHeader } from '../../src/core/event-log/export-format';
import { ROOT } from './cli';

/** History in Temporal's JSON format. */
export interface HistoryJson {
  events: Record<string, unknown>[];
}

/** Returns a recording from `test/replay/histories` that has a single run. */
export function recorded(name: string): HistoryJson {
  const path = join(ROOT, 'test', 'replay', 'histories', `${name}.json`);
  return JSON.parse(readFileSync(path, 'utf8')) as HistoryJson;
}

/**
 * Returns the file that `cadre export` would write for these runs, which are named `run-1`, `run-2` and so
 * on. `convert` decodes their payloads.
 */
export async function exportText(
  runs: readonly HistoryJson[],
  more: Partial<ExportHeader> = {},
): Promise<Exported & { text: string }> {
  const events = new Map(runs.map((run, index) => [`run-${index + 1}`, eventsOf(run)]));
  const header: ExportHeader = {
    format: 1,
    workflowId: 'trip',
    workflowType: 'task',
    cadre: 'cadre',
    exportedAt: Date.UTC(2026, 0, 31, 12),
    runs: [...events.keys()],
    ...more,
  };
  const lines: string[] = [];
  const writing = exportLines({
    header,
    converter: loadDataConverter(),
    events: async function* (runId) {
      yield* events.get(runId) ?? [];
    },
  });
  for (;;) {
    const { value, done } = await writing.next();
    if (done) return { ...value, text: lines.map((line) => `${line}\n`).join('') };
    lines.push(value);
  }
}

function eventsOf({ events }: HistoryJson): HistoryEvent[] {
  return events.map((event) => {
    const read = eventFromJson(event);
    if (read === undefined) throw new Error(`Not an event: ${JSON.stringify(event)}`);
    return read;
  });
}
