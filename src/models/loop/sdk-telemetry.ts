/** Shows each run of the loop to the AI SDK's telemetry. An interrupted run ends without an error, and the last one has the totals. */
import type * as otel from '@opentelemetry/api';
import type { LanguageModelUsage } from 'ai';
import { omitUndefined } from '../../core/omit-undefined';
import type { LoopSettings } from './conversation-options';

export const GLOBAL_INTEGRATIONS = 'AI_SDK_TELEMETRY_INTEGRATIONS';

type Listener = (event: { readonly callId: string; readonly [field: string]: unknown }) => unknown;
/** An integration of AI SDK 7. */
type Integration = Partial<Record<'onStart' | 'onEnd' | 'onError' | 'onAbort', Listener>>;

interface Run {
  /** Returns the usage of the whole answer, or undefined if another run continues it. */
  readonly readTotal: () => Promise<LanguageModelUsage | undefined>;
  readonly isFailure: (error: unknown) => boolean;
}

export class SdkTelemetry {
  /** The functions that end the open spans and generations. */
  private readonly open = new Map<object, () => unknown>();

  constructor(private readonly run: Run) {}

  /** Returns the settings that replace the agent's. Version 6 reads only the second, and version 7 prefers the first. */
  wrap({ experimental_telemetry: older, ...settings }: Pick<LoopSettings, 'experimental_telemetry'>): object {
    const given = (Reflect.get(settings, 'telemetry') ?? older) as { integrations?: unknown } | undefined;
    const all = [
      given?.integrations ?? Reflect.get(globalThis, GLOBAL_INTEGRATIONS) ?? [],
    ].flat() as Integration[];
    return omitUndefined({
      telemetry: all.length === 0 ? given : { ...given, integrations: all.map((one) => this.follow(one)) },
      experimental_telemetry: older?.isEnabled ? { ...older, tracer: this.followSpans(older.tracer) } : older,
    });
  }

  /** Ends all that the SDK has left open. Like the SDK, it ignores the errors of integrations. */
  async close(): Promise<void> {
    const ends = [...this.open.values()].toReversed();
    this.open.clear();
    await Promise.allSettled(ends.map(async (end) => end()));
  }

  private follow(integration: Integration): Integration {
    const { open, run } = this;
    const own: Integration = {
      onStart: (event) => {
        open.set(integration, () => integration.onAbort?.({ callId: event.callId, steps: [] }));
        return integration.onStart?.(event);
      },
      onEnd: async (event) => {
        const usage = await run.readTotal();
        if (usage !== undefined && open.delete(integration))
          await integration.onEnd?.({ ...event, usage, totalUsage: usage });
      },
      onError: (event) =>
        run.isFailure(event['error']) && open.delete(integration) && integration.onError?.(event),
    };
    return new Proxy(own, {
      get(target, name): unknown {
        const member: unknown = Reflect.get(Object.hasOwn(target, name) ? target : integration, name);
        return typeof member === 'function' ? member.bind(integration) : member;
      },
    });
  }

  private followSpans(given: otel.Tracer | undefined): otel.Tracer {
    const tracer = given ?? (require('@opentelemetry/api') as typeof otel).trace.getTracer('ai');
    const startActiveSpan = (
      name: string,
      options: otel.SpanOptions,
      work: (span: otel.Span) => unknown,
    ): unknown =>
      tracer.startActiveSpan(name, options, async (span) => {
        this.open.set(span, () => span.end());
        try {
          return await work(span);
        } finally {
          this.open.delete(span);
        }
      });
    return { startSpan: tracer.startSpan.bind(tracer), startActiveSpan } as otel.Tracer;
  }
}
