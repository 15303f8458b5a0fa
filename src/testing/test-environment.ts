import type { Client, Connection } from '@temporalio/client';
import type { Duration } from '@temporalio/common';
import type { NativeConnection } from '@temporalio/worker';

/** A Temporal server for tests, with its connections. A `TestWorkflowEnvironment` of `@temporalio/testing` is one too. */
export interface TestEnvironment {
  /** Host and port of the server. */
  readonly address: string;
  /** Default: `default`. */
  readonly namespace?: string | undefined;
  /** Connection for clients. */
  readonly connection: Connection;
  /** Connection for workers. */
  readonly nativeConnection: NativeConnection;
  /** Temporal client. A time-skipping server skips time while this client waits for a workflow's result. */
  readonly client: Client;
  readonly supportsTimeSkipping: boolean;
  /** Advances the server's clock. Waits in real time if the server skips no time. */
  sleep(duration: Duration): Promise<void>;
  /** Returns the server's time, in ms since 1970. */
  currentTimeMs(): Promise<number>;
  /** Closes the connections and stops the server. */
  teardown(): Promise<void>;
}
