/** Cadre's tables. A change needs a new version, and a migration from each released one. */

export const SCHEMA_VERSION = 1;

/** Path of the row in `actions` that exists until `cadre move-storage` has verified its copy. */
export const UNFINISHED_MOVE = 'move/unfinished';
/** The folder in `objects` in which each worker lists its running attempts. */
export const NOTES_FOLDER = 'attempt-notes';

/**
 * Returns the statements that make the tables in an existing schema.
 *
 * - `objects` has artifacts and records under the paths of `../artifact-path.ts`. With the collation "C", the paths below a
 *   folder are one range of the index.
 * - `chunks` has the rest of an object that is larger than one chunk.
 * - `actions` has the effects and the tombstone of each action as JSON. It is text, because `jsonb` refuses some strings.
 * - `streams` has the last position of each stream of live output, and `stream_pieces` has the lines of each append.
 */
export function createTables(schema: string): string {
  return `CREATE TABLE "${schema}".objects (
  path text COLLATE "C" PRIMARY KEY,
  bytes bigint NOT NULL,
  written_at timestamptz NOT NULL DEFAULT now(),
  content bytea NOT NULL
);
CREATE TABLE "${schema}".chunks (
  path text COLLATE "C" REFERENCES "${schema}".objects ON DELETE CASCADE,
  start bigint,
  content bytea NOT NULL,
  PRIMARY KEY (path, start)
);
CREATE TABLE "${schema}".actions (
  path text COLLATE "C" PRIMARY KEY,
  revision bigint NOT NULL,
  content text NOT NULL
);
CREATE TABLE "${schema}".streams (
  name text COLLATE "C" PRIMARY KEY,
  position bigint NOT NULL,
  expires_at timestamptz NOT NULL
);
CREATE INDEX ON "${schema}".streams (expires_at);
CREATE TABLE "${schema}".stream_pieces (
  stream text COLLATE "C" REFERENCES "${schema}".streams ON DELETE CASCADE,
  position bigint,
  content bytea NOT NULL,
  PRIMARY KEY (stream, position)
);
CREATE TABLE "${schema}".version (version integer PRIMARY KEY);
INSERT INTO "${schema}".version VALUES (${SCHEMA_VERSION});`;
}

/** Returns the script with which an administrator prepares the database for `role`, a quoted name. */
export function formatSetup(schema: string, role: string): string {
  return `CREATE SCHEMA IF NOT EXISTS "${schema}";\n${createTables(schema)}\n${formatGrants(schema, role)}`;
}

export function formatGrants(schema: string, role: string): string {
  return `GRANT USAGE ON SCHEMA "${schema}" TO ${role};
GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA "${schema}" TO ${role};`;
}
