import { AsyncLocalStorage } from 'node:async_hooks';
import type { WorkflowService } from '@temporalio/client';
import type { NativeConnection } from '@temporalio/worker';

const SERVICES = ['workflowService', 'operatorService', 'healthService'] as const;

type SendRequest = NonNullable<WorkflowService['rpcImpl']>;

/**
 * Returns a view of `connection` whose abort signals apply only to the requests of that view.
 *
 * The SDK runs each activity inside `withAbortSignal` of its worker's connection, and no inner scope can remove that
 * signal. Cadre's requests must outlive the activity that starts them: they settle budgets, serve other steps and
 * renew leases. So Temporal's workers get this view, and Cadre's client uses the connection itself.
 */
export function isolateSignals(connection: NativeConnection): NativeConnection {
  const signals = new AsyncLocalStorage<AbortSignal>();
  const withAbortSignal: NativeConnection['withAbortSignal'] = (signal, work) => {
    const outer = signals.getStore();
    return signals.run(outer === undefined ? signal : AbortSignal.any([outer, signal]), work);
  };
  const view = Object.create(connection, { withAbortSignal: { value: withAbortSignal } }) as NativeConnection;
  for (const name of SERVICES) {
    const service = connection[name];
    const send: SendRequest = (method, request, callback) => {
      const sendNow = async (): Promise<void> => service.rpcImpl?.(method, request, callback);
      const signal = signals.getStore();
      const sending = signal === undefined ? sendNow() : connection.withAbortSignal(signal, sendNow);
      // oxlint-disable-next-line promise/no-callback-in-promise -- protobufjs takes errors only through its callback.
      sending.catch(callback);
    };
    Object.defineProperty(view, name, { value: Object.create(service, { rpcImpl: { value: send } }) });
  }
  return view;
}
