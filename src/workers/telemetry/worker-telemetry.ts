/** The telemetry that lives as long as one `CadreWorker`: its metrics port, its readiness and the last flush. */
import type { Client } from '@temporalio/client';
import { Runtime } from '@temporalio/worker';
import type { AnyAgent } from '../../activities/define-agent';
import { telemetry } from '../../activities/telemetry/telemetry';
import { CadreError } from '../../core/errors/failures';
import type { StoreGate } from '../outages/store-gate';
import { type MetricsAddress, metricsAddress } from './metrics-address';
import type * as metricsServer from './metrics-server';
import { flushTraces } from './tracing';

interface WorkerTelemetryOptions {
  readonly metrics?: number | string;
  readonly agents: readonly AnyAgent[];
  readonly lifetime?: number;
}

/** Longest wait for the export of spans when a worker stops, in ms. */
export const FLUSH_TIME_LIMIT = 5000;
/** Time in ms in which Temporal must answer a check of readiness. The answer is reused for as long. */
const CHECK_TIME = 2000;

export class WorkerTelemetry {
  private phase: 'starting' | 'running' | 'stopping' = 'starting';
  private server: metricsServer.MetricsServer | undefined;
  private check: { readonly at: number; readonly answers: Promise<boolean> } | undefined;
  private readonly served: (MetricsAddress & { readonly exporter: string }) | undefined;

  /** Throws ConfigInvalid if `metrics` is invalid, or if Temporal's runtime has no Prometheus exporter. */
  constructor(
    private readonly options: WorkerTelemetryOptions,
    private readonly client: Client,
    private readonly storeGate?: StoreGate,
  ) {
    const { metrics } = options;
    this.served =
      metrics === undefined
        ? undefined
        : { ...metricsAddress(metrics, '`metrics`'), exporter: exporterAddress() };
  }

  get port(): number | undefined {
    return this.server?.port;
  }

  /** Opens the port, or throws ConfigInvalid. Call it before creating workers, which only a run can release. */
  async open(): Promise<void> {
    if (this.served === undefined) return;
    const { MetricsServer } = require('./metrics-server') as typeof metricsServer;
    this.server = await MetricsServer.listen({ ...this.served, unready: () => this.unready() });
  }

  run(): Promise<void> {
    const { agents } = this.options;
    telemetry.metrics?.expect(agents.map(({ name }) => name));
    if (this.phase === 'starting') this.phase = 'running';
    return Promise.resolve();
  }

  shutdown(): void {
    this.phase = 'stopping';
  }

  /** Call this when all work has ended, so that the worker counts as healthy while it stops. */
  async close(): Promise<void> {
    // The handler of a function flushes within the time that it has left.
    if (this.options.lifetime === undefined) await flushTraces(FLUSH_TIME_LIMIT);
    const { server } = this;
    this.server = undefined;
    await server?.close();
  }

  private async unready(): Promise<string | undefined> {
    // The port has no authentication, so only the log names the store.
    if (this.phase !== 'stopping' && this.storeGate?.isOpen === false)
      return 'The worker waits for its store';
    if (this.phase !== 'running') return `The worker is ${this.phase}`;
    const now = performance.now();
    if (this.check === undefined || now - this.check.at > CHECK_TIME) {
      const { client } = this;
      const asked = client.withDeadline(Date.now() + CHECK_TIME, () =>
        client.workflowService.getSystemInfo({}),
      );
      this.check = {
        at: now,
        answers: asked.then(
          () => true,
          () => false,
        ),
      };
    }
    return (await this.check.answers) ? undefined : 'Temporal does not answer';
  }
}

function exporterAddress(): string {
  const exporter = Runtime.instance().options.runtimeOptions.metricsExporter;
  if (exporter?.type === 'prometheus') return exporter.socketAddr;
  throw new CadreError(
    'ConfigInvalid',
    "The option `metrics` needs a Prometheus exporter in Temporal's runtime. Call `await installTelemetry()` before the first connection",
  );
}
