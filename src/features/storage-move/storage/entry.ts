/** The tables that a move fills. The ledger comes first, because it is small and its errors should show early. */
export const TABLES = ['actions', 'objects'] as const;

export type Table = (typeof TABLES)[number];

/** An artifact, a record or an action of the source, in the form that the database needs. */
export interface Entry {
  readonly path: string;
  /** Estimated size. */
  readonly bytes: number;
  /** In whole ms since 1970. Absent for an action. */
  readonly writtenAt?: number;
  /** Returns undefined if the entry was removed after the listing. */
  read(): Promise<Uint8Array | undefined>;
  /** Replaces the comparison of bytes, for content that each `read` encrypts again. */
  matches?(copy: Uint8Array): Promise<boolean>;
}

/** The entries of each table by their paths. */
export type Entries = Readonly<Record<Table, ReadonlyMap<string, Entry>>>;
