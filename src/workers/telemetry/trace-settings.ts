/** Reads OpenTelemetry's standard environment variables. The exporters read endpoints and headers themselves. */
export type ExporterKind = 'http/protobuf' | 'http/json' | 'console';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the exporter that the environment asks for. Calls `warn` and returns undefined if Cadre lacks it. */
export function exporterKind(env: Environment, warn: (message: string) => void): ExporterKind | undefined {
  const hasEndpoint = env['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT'] || env['OTEL_EXPORTER_OTLP_ENDPOINT'];
  const exporter = word(env, 'OTEL_TRACES_EXPORTER') ?? (hasEndpoint ? 'otlp' : 'none');
  if (exporter === 'none' || word(env, 'OTEL_SDK_DISABLED') === 'true') return undefined;
  if (exporter === 'console') return exporter;
  const forTraces = 'OTEL_EXPORTER_OTLP_TRACES_PROTOCOL';
  const variable = word(env, forTraces) === undefined ? 'OTEL_EXPORTER_OTLP_PROTOCOL' : forTraces;
  const protocol = word(env, variable) ?? 'http/protobuf';
  if (exporter === 'otlp' && (protocol === 'http/protobuf' || protocol === 'http/json')) return protocol;
  const problem =
    exporter === 'otlp'
      ? `${variable} to be http/protobuf or http/json, got "${protocol}"`
      : `OTEL_TRACES_EXPORTER to be otlp, console or none, got "${exporter}"`;
  warn(`No traces are exported. Expected ${problem}. Change it, or register your own tracer provider`);
  return undefined;
}

export function capturesContent(env: Environment): boolean {
  const value = word(env, 'OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT');
  return value === 'true' || value === 'span_only' || value === 'span_and_event';
}

/** Returns the share of new traces that a sampler takes which otherwise follows the parent span. */
export function rootRatio(env: Environment): number {
  const { followsParent, ratio } = readSampling(env);
  return followsParent ? ratio : 1;
}

/** `ratio` applies to all spans, or with `followsParent` to those without a parent. An unknown sampler is the default. */
export function readSampling(env: Environment): { readonly followsParent: boolean; readonly ratio: number } {
  const sampler = word(env, 'OTEL_TRACES_SAMPLER') ?? '';
  const followsParent = !['always_on', 'always_off', 'traceidratio'].includes(sampler);
  const root = sampler.replace(/^parentbased_/, '');
  if (root === 'always_off') return { followsParent, ratio: 0 };
  const ratio = root === 'traceidratio' ? Number(word(env, 'OTEL_TRACES_SAMPLER_ARG')) : 1;
  return { followsParent, ratio: ratio >= 0 && ratio <= 1 ? ratio : 1 };
}

function word(env: Environment, name: string): string | undefined {
  return env[name]?.trim().toLowerCase() || undefined;
}
