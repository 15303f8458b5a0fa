/** Opens the log of a task on a server or from a file. A file needs no server. */
import { statSync } from 'node:fs';
import { fileSource } from '../../client/event-log/history-file';
import { type ReadProblem, ReadProblems } from '../../client/event-log/read-problems';
import { type FactSource, type FollowOptions, TaskLog } from '../../client/event-log/task-log';
import type { HistoryFact } from '../../core/event-log/history-facts';
import type { CommonFlags } from '../../cli-kit/options/connection-options';
import type { Output } from '../../cli-kit/output';
import { type Session, openSession } from '../../cli-kit/session';
import type { ArtifactStore } from '../../storage/artifact-store';
import { fileDecoding } from '../../features/batch/cli/file-decoding';

/** A log that is open for reading. */
export interface OpenLog {
  readonly log: TaskLog;
  /** True if the log comes from a file. */
  readonly file: boolean;
  /** Returns the artifact store that contains the outputs of the log. */
  artifacts(): ArtifactStore;
  /** Connection to the server. Absent for a file. */
  readonly session?: Session;
  /**
   * Returns the parts that the last reading could not read. The list is complete when the reading has ended.
   */
  problems(): readonly ReadProblem[];
  /** Closes the connection, if there is one. */
  close(): Promise<void>;
}

/**
 * Opens a log. `idOrFile` is the path of a file or the id of a task. Throws HistoryFileInvalid,
 * ServerUnreachable. If there is no such task, the first reading throws.
 */
export async function openLog(idOrFile: string, flags: CommonFlags): Promise<OpenLog> {
  if (isFile(idOrFile)) {
    const { converter, namespace, artifacts } = await fileDecoding(flags);
    const source = await fileSource(idOrFile, converter, namespace);
    return { ...logOf(source, true), artifacts, close: () => Promise.resolve() };
  }
  const session = await openSession(flags);
  const artifacts = (): ArtifactStore => session.client.artifacts;
  return { ...(await logFrom(idOrFile, session)), artifacts, session, close: () => session.close() };
}

/** Returns the log of `idOrFile` with an open session. Throws HistoryFileInvalid. */
export async function logFrom(idOrFile: string, { client }: Session): Promise<ReadLog> {
  const { loadedDataConverter, namespace } = client.temporal.options;
  return isFile(idOrFile)
    ? logOf(await fileSource(idOrFile, loadedDataConverter, namespace), true)
    : logOf(new NotedSource(client.task(idOrFile).log), false);
}

type ReadLog = Pick<OpenLog, 'log' | 'file' | 'problems'>;

function logOf(source: FactSource & Pick<OpenLog, 'problems'>, file: boolean): ReadLog {
  return { log: new TaskLog(source), file, problems: () => source.problems() };
}

/** Writes a warning for each part of a log that could not be read. */
export function writeProblems(problems: readonly ReadProblem[], output: Output): void {
  for (const { message } of problems) output.warn(`not read: ${message}`);
}

/**
 * Returns true if the text is the path of a file. A text with a slash is always a path, because ids contain
 * no slashes.
 */
function isFile(idOrFile: string): boolean {
  if (/[/\\]/.test(idOrFile)) return true;
  return statSync(idOrFile, { throwIfNoEntry: false })?.isFile() ?? false;
}

/** Source that records the problems of each reading. */
class NotedSource implements FactSource {
  private reading = new ReadProblems();

  constructor(private readonly source: FactSource) {}

  get id(): string {
    return this.source.id;
  }

  problems(): readonly ReadProblem[] {
    return this.reading.list;
  }

  async *facts(options: FollowOptions = {}): AsyncGenerator<HistoryFact> {
    const problems = (this.reading = new ReadProblems());
    for await (const fact of this.source.facts(options)) {
      problems.note(fact);
      yield fact;
    }
  }
}
