import type { Database } from '../postgres/database';
import type { StreamPage } from './stream-store';

const PIECES_PER_PAGE = 500;
const PAGE_BYTES = 4 * 1024 * 1024;
const SMALL_PAGE_BYTES = 64 * 1024;
/** The limits of a small page if only one stream is read. */
const SINGLE = { pieces: 16, pieceBytes: 16 * 1024 };

export interface StreamPlace {
  readonly stream: string;
  readonly after: string | undefined;
}

interface Piece {
  readonly position: string;
  readonly content: Buffer;
}

/** A page ends with the piece that fills it, so a piece of any size can be read. */
export async function readPage(database: Database, { stream, after }: StreamPlace): Promise<StreamPage> {
  const pieces = await database.query<Piece>(
    'ArtifactsUnavailable',
    `SELECT position::text, content FROM (${selectPieces(database, '$1', '$2')}) piece
     WHERE total - octet_length(content) < ${PAGE_BYTES} ORDER BY piece.position`,
    [stream, after ?? 0],
  );
  const bytes = pieces.reduce((sum, { content }) => sum + content.length, 0);
  return toPage(pieces, after, pieces.length < PIECES_PER_PAGE && bytes < PAGE_BYTES);
}

/**
 * Reads many streams with one query. Returns the pages that have lines, by the index of their place. A `large` page
 * is left to {@link readPage}, so that it does not delay the others.
 */
export async function readSmallPages(
  database: Database,
  places: readonly StreamPlace[],
): Promise<Map<number, StreamPage | 'large'>> {
  const [first] = places;
  if (first !== undefined && places.length === 1) {
    const page = await readSmallPage(database, first);
    return new Map(page === undefined ? [] : [[0, page]]);
  }
  // The subqueries hide the number of places. A high estimate would make PostgreSQL compile the query (JIT) on every poll.
  const pages = await database.query<{
    index: number;
    position: string;
    isLast: boolean;
    content: Buffer | null;
  }>(
    'ArtifactsUnavailable',
    `SELECT number::int - 1 AS index, max(position)::text AS position, count(*) < ${PIECES_PER_PAGE} AS "isLast",
       CASE WHEN max(total) <= ${SMALL_PAGE_BYTES} THEN
         string_agg(content, decode('0a', 'hex') ORDER BY position) FILTER (WHERE total <= ${SMALL_PAGE_BYTES})
       END AS content
     FROM unnest((SELECT $1::text[]), (SELECT $2::bigint[])) WITH ORDINALITY place (name, after, number),
       LATERAL (${selectPieces(database, 'name', 'after')}) piece
     GROUP BY number`,
    [places.map(({ stream }) => stream), places.map(({ after }) => after ?? 0)],
  );
  return new Map(
    pages.map(({ index, position, isLast, content }) => [
      index,
      content === null ? 'large' : { lines: content.toString().split('\n'), position, isLast },
    ]),
  );
}

/** This query takes less than half the CPU time of that for many streams. Returns undefined if there are no lines. */
async function readSmallPage(
  database: Database,
  { stream, after }: StreamPlace,
): Promise<StreamPage | 'large' | undefined> {
  const found = await database.query<{ position: string; content: Buffer | null }>(
    'ArtifactsUnavailable',
    `SELECT position::text, CASE WHEN octet_length(content) <= ${SINGLE.pieceBytes} THEN content END AS content
     FROM ${database.schema}.stream_pieces piece WHERE stream = $1 AND position > $2 ORDER BY piece.position LIMIT ${SINGLE.pieces}`,
    [stream, after ?? 0],
  );
  if (found.length === 0) return undefined;
  const pieces = found.filter((piece): piece is Piece => piece.content !== null);
  return pieces.length < found.length || found.length === SINGLE.pieces
    ? 'large'
    : toPage(pieces, after, true);
}

function toPage(pieces: readonly Piece[], after: string | undefined, isLast: boolean): StreamPage {
  return {
    lines: pieces.flatMap(({ content }) => content.toString().split('\n')),
    position: pieces.at(-1)?.position ?? after,
    isLast,
  };
}

/** `total` counts the bytes up to the end of each piece. PostgreSQL knows them without reading the content. */
function selectPieces({ schema }: Database, stream: string, after: string): string {
  return `SELECT position, content, sum(octet_length(content)) OVER (ORDER BY position) AS total
    FROM ${schema}.stream_pieces WHERE stream = ${stream} AND position > ${after} ORDER BY position LIMIT ${PIECES_PER_PAGE}`;
}
