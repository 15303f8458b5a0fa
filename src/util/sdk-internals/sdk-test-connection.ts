/** The private API of Temporal's SDK for its time-skipping server. `sdk-client.ts` has the rules of this folder. */
import { Connection, type ConnectionOptions, TestService } from '@temporalio/client';

type ConnectionParts = ReturnType<(typeof Connection)['createCtorOptions']>;

/** A connection that has `testService`, which controls the server's clock. */
export class TestConnection extends Connection {
  protected static override createCtorOptions(given: ConnectionOptions): ConnectionParts {
    const parts = super.createCtorOptions(given);
    const { client, callContextStorage, apiKeyFnRef, options } = parts;
    const send = this.generateRPCImplementation({
      serviceName: 'temporal.api.testservice.v1.TestService',
      client,
      callContextStorage,
      apiKeyFnRef,
      interceptors: options.interceptors ?? [],
      staticMetadata: options.metadata,
    });
    return { ...parts, testService: TestService.create(send, false, false) };
  }
}
