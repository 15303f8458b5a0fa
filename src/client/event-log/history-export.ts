/**
 * Writes the history of a workflow to a file. The file can be read, checked and forked without the original
 * server.
 */
import type { Client } from '@temporalio/client';
import type { LoadedDataConverter } from '@temporalio/common';
import { CadreError } from '../../core/errors/failures';
import { EXPORT_FORMAT, type ExportHeader, ExportLines } from '../../core/event-log/export-format';
import { HashChain } from '../../core/event-log/hash-chain';
import { logProjection } from '../../core/event-log/logged-types';
import { historyToJSON } from '../../util/sdk-internals/sdk-client';
import { isNotFound } from '../connection/grpc-status';
import { type HistoryEvent, factsOf } from './history-decoder';
import { findRuns, readRun } from './history-reader';
import { SerializationContexts } from './serialization-contexts';

/** Summary of an export. */
export interface Exported {
  readonly header: ExportHeader;
  /** Number of Temporal's events. */
  readonly events: number;
  /** Number of events in the log. */
  readonly logged: number;
  /** Last hash of the chain, in hex. Store it elsewhere to detect changes of the file. */
  readonly head: string;
}

/** Source of the data for an export. */
export interface ExportSource {
  readonly header: ExportHeader;
  /** Decodes payloads for the log. */
  readonly converter: LoadedDataConverter;
  /** Namespace for the context of codecs. Default: `default`. */
  readonly namespace?: string;
  /** Returns the events of a run, from the first one on. Called twice for each run. */
  readonly events: (runId: string) => AsyncIterable<HistoryEvent>;
}

/** Returns a workflow on a server as a source, with the runs that it has now. Throws TaskNotFound. */
export async function serverSource(client: Client, cadre: string, workflowId: string): Promise<ExportSource> {
  const header = await readHeader(client, cadre, workflowId);
  return {
    header,
    converter: client.options.loadedDataConverter,
    namespace: client.options.namespace,
    events: (runId) => readRun(client, { workflowId, runId }),
  };
}

/**
 * Yields the lines of an export without line feeds, and returns a summary. Reads the history twice, and holds
 * only a hash of 32 bytes per item in memory. For a running workflow, the export contains the events of the
 * first reading.
 */
export async function* exportLines(source: ExportSource): AsyncGenerator<string, Exported> {
  const { header } = source;
  const lines = new ExportLines();
  const chain = new HashChain(JSON.stringify(header));
  const hashes = new Hashes(chain.head);
  const counts = new Map<string, number>();
  let events = 0;
  yield* lines.header(header);
  for (const [index, runId] of header.runs.entries()) {
    const isLast = index === header.runs.length - 1;
    yield* isLast ? lines.begin('events') : lines.beginRun(runId);
    const before = events;
    for await (const event of source.events(runId)) {
      const text = eventText(event);
      hashes.push(chain.add({ kind: 'event', runId, text }));
      events += 1;
      yield* lines.item(text);
    }
    counts.set(runId, events - before);
    if (!isLast) yield* lines.endRun();
  }
  yield* lines.begin('log');
  let logged = 0;
  for await (const text of logTexts(source, counts)) {
    hashes.push(chain.add({ kind: 'log', text }));
    logged += 1;
    yield* lines.item(text);
  }
  yield* lines.begin('chain');
  for (const hash of hashes) yield* lines.item(JSON.stringify(hash));
  yield* lines.end(chain.head);
  return { header, events, logged, head: chain.head };
}

/**
 * Yields the log as JSON, one event per text. `counts` has the number of exported events of each run. Later
 * events are ignored.
 */
async function* logTexts(
  { header, converter, namespace = 'default', events }: ExportSource,
  counts: ReadonlyMap<string, number>,
): AsyncGenerator<string> {
  const { workflowId, workflowType, runs } = header;
  const projection = logProjection(workflowType);
  if (projection === undefined) return;
  const contexts = new SerializationContexts(namespace, workflowId);
  for (const runId of runs) {
    let left = counts.get(runId) ?? 0;
    for await (const event of events(runId)) {
      if (left === 0) break;
      left -= 1;
      for (const fact of await factsOf(converter, event, { workflowId, runId, contexts })) {
        for (const logged of projection.next(fact)) yield JSON.stringify(logged);
      }
    }
  }
}

async function readHeader(client: Client, cadre: string, workflowId: string): Promise<ExportHeader> {
  try {
    const runs = await findRuns(client, workflowId);
    const { type } = await client.workflow.getHandle(workflowId, runs.at(-1)).describe();
    const exportedAt = Date.now();
    return { format: EXPORT_FORMAT, workflowId, workflowType: type, cadre, exportedAt, runs };
  } catch (error) {
    if (!isNotFound(error)) throw error;
    throw new CadreError('TaskNotFound', `There is no task "${workflowId}"`, { cause: error });
  }
}

/** Returns an event in Temporal's JSON, on one line. */
function eventText(event: HistoryEvent): string {
  const { events } = JSON.parse(historyToJSON({ events: [event] })) as { events: unknown[] };
  return JSON.stringify(events[0]);
}

const HASH_BYTES = 32;
const FIRST_CAPACITY = 1024;

/** A list of hashes in hex, which are stored as bytes. */
class Hashes {
  private bytes = Buffer.alloc(FIRST_CAPACITY * HASH_BYTES);
  private length = 0;

  constructor(first: string) {
    this.push(first);
  }

  push(hash: string): void {
    if (this.length === this.bytes.length)
      this.bytes = Buffer.concat([this.bytes, Buffer.alloc(this.length)]);
    this.bytes.write(hash, this.length, 'hex');
    this.length += HASH_BYTES;
  }

  *[Symbol.iterator](): Generator<string> {
    for (let at = 0; at < this.length; at += HASH_BYTES)
      yield this.bytes.toString('hex', at, at + HASH_BYTES);
  }
}
