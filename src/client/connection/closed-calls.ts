import type { ConnectionOptions } from '@temporalio/client';
import { GRPC_STATUS } from './grpc-status';

type Interceptor = NonNullable<ConnectionOptions['interceptors']>[number];
type Call = ReturnType<Interceptor>;
type Listener = NonNullable<Parameters<Call['start']>[1]>;
type Status = Parameters<NonNullable<Listener['onReceiveStatus']>>[0];

/**
 * Ends calls that start after the connection was closed. The SDK retries calls from a timer, and gRPC would
 * throw there and end the process. This interceptor must come after the one that retries.
 */
export const endClosedCalls: Interceptor = (options, nextCall) => {
  try {
    return nextCall(options) as Call;
  } catch (error) {
    const details = error instanceof Error ? error.message : String(error);
    // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- the SDK does not export gRPC's enum.
    const code = GRPC_STATUS.cancelled as Status['code'];
    const start = (metadata: Status['metadata'], listener?: Partial<Listener>): void =>
      listener?.onReceiveStatus?.({ code, details, metadata });
    const nothing = (): void => undefined;
    return { start, sendMessage: nothing, halfClose: nothing, cancelWithStatus: nothing } as unknown as Call;
  }
};
