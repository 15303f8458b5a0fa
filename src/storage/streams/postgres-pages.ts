import type { Database } from '../postgres/database';
import type { StreamPage } from './stream-store';

const PIECES_PER_PAGE = 500;
const PAGE_BYTES = 4 * 1024 * 1024;
const SMALL_PAGE_BYTES = 64 * 1024;

export interface StreamPlace {
  readonly stream: string;
  readonly after: string | undefined;
}

/** A page ends with the piece that fills it, so a piece of any size can be read. */
export async function readPage(database: Database, { stream, after }: StreamPlace): Promise<StreamPage> {
  const pieces = await database.query<{ position: string; content: Buffer }>(
    'ArtifactsUnavailable',
    `SELECT position::text, content FROM (${selectPieces(database, '$1', '$2')}) piece
     WHERE total - octet_length(content) < ${PAGE_BYTES} ORDER BY piece.position`,
    [stream, after ?? 0],
  );
  return {
    lines: pieces.flatMap(({ content }) => content.toString().split('\n')),
    position: pieces.at(-1)?.position ?? after,
  };
}

/**
 * Reads many streams with one query. Returns the pages that have lines, by the index of their place. A `large` page
 * is left to {@link readPage}, so that it does not delay the others.
 */
export async function readSmallPages(
  database: Database,
  places: readonly StreamPlace[],
): Promise<Map<number, StreamPage | 'large'>> {
  // The subqueries hide the number of places. A high estimate would make PostgreSQL compile the query (JIT) on every poll.
  const pages = await database.query<{ index: number; position: string; content: Buffer | null }>(
    'ArtifactsUnavailable',
    `SELECT number::int - 1 AS index, max(position)::text AS position,
       CASE WHEN max(total) <= ${SMALL_PAGE_BYTES} THEN
         string_agg(content, decode('0a', 'hex') ORDER BY position) FILTER (WHERE total <= ${SMALL_PAGE_BYTES})
       END AS content
     FROM unnest((SELECT $1::text[]), (SELECT $2::bigint[])) WITH ORDINALITY place (name, after, number),
       LATERAL (${selectPieces(database, 'name', 'after')}) piece
     GROUP BY number`,
    [places.map(({ stream }) => stream), places.map(({ after }) => after ?? 0)],
  );
  return new Map(
    pages.map(({ index, position, content }) => [
      index,
      content === null ? 'large' : { lines: content.toString().split('\n'), position },
    ]),
  );
}

/** `total` counts the bytes up to the end of each piece. PostgreSQL knows them without reading the content. */
function selectPieces({ schema }: Database, stream: string, after: string): string {
  return `SELECT position, content, sum(octet_length(content)) OVER (ORDER BY position) AS total
    FROM ${schema}.stream_pieces WHERE stream = ${stream} AND position > ${after} ORDER BY position LIMIT ${PIECES_PER_PAGE}`;
}
