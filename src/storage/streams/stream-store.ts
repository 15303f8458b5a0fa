/**
 * Stores the live output of tasks as streams of lines. Lines need not be durable, and expire after
 * {@link STREAM_LIFETIME}: the recorded calls of a step decide what it has said.
 */
export interface StreamStore {
  /** Minimum time in ms between two appends of one writer. */
  readonly interval: number;
  /** @internal Time in ms for which a writer collects output that only continues a part. Default: `interval`. */
  readonly pieceInterval?: number;
  /**
   * Adds lines to the end of a stream, and creates it if necessary. Several processes may append at once. A name
   * consists of hexadecimal digits, and a line contains no line break. The caller repeats an append that rejects.
   */
  append(stream: string, lines: readonly string[]): Promise<void>;
  /**
   * Returns the next lines, in the same order for all readers. Returns no lines only if there are none, also if the
   * stream does not exist. Rejects if the store cannot be reached.
   */
  read(stream: string, options: StreamReadOptions): Promise<StreamPage>;
  /** Removes a stream, if it exists. Without this method, the stream of a deleted task stays until it expires. */
  remove?(stream: string): Promise<void>;
  /** Releases connections and watchers. Never rejects. */
  close(): Promise<void>;
}

export interface StreamReadOptions {
  /** Position of an earlier page. Undefined: the start of the stream. */
  readonly after: string | undefined;
  /**
   * If present and there are no lines yet, the read waits for some until this signal aborts. It may also return
   * earlier without lines. A waiting read must not delay other reads or appends.
   */
  readonly waitUntil?: AbortSignal;
}

export interface StreamPage {
  readonly lines: readonly string[];
  /** Position after these lines. */
  readonly position: string | undefined;
  /** @internal True if the read has found the end of the stream after these lines. */
  readonly isLast?: boolean;
}

/** Time in ms after the last append for which a stream is kept. */
export const STREAM_LIFETIME = 24 * 60 * 60 * 1000;
/** Folder of the streams in an artifact store. */
export const STREAMS_FOLDER = 'streams';
