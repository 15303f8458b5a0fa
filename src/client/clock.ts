/** The clock that a client compares with the server's times. Deadlines of requests always use `Date.now()`. */
import type { Client } from '@temporalio/client';

/** The clock of a server that skips time. Times are in ms since 1970. */
export interface TestClock {
  now(): Promise<number>;
  /** Returns the time of the last write of a record in the artifact store, if it is known. */
  writtenAt(name: string): number | undefined;
}

/** Only `TestCadre` adds entries. */
export const testClocks: WeakMap<Client, TestClock> = new WeakMap();

/** Returns the current time in ms since 1970, including the time that a test server has skipped. */
export async function readClock(client: Client): Promise<number> {
  return testClocks.get(client)?.now() ?? Date.now();
}
