/** Turns OpenTelemetry's standard environment variables into options of its trace SDK, which reads none itself. */
import {
  AlwaysOffSampler,
  AlwaysOnSampler,
  type BatchSpanProcessorOptions,
  ParentBasedSampler,
  type Sampler,
  type SpanLimits,
  TraceIdRatioBasedSampler,
} from '@opentelemetry/sdk-trace';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type Environment, readSampling } from './trace-settings';

/** A batch makes thousands of spans per second, and the SDK drops spans above its default of 2,048. */
const QUEUE_SIZE = 32_768;

export function createSampler(env: Environment): Sampler {
  const { followsParent, ratio } = readSampling(env);
  const root = createRatioSampler(ratio);
  return followsParent ? new ParentBasedSampler({ root }) : root;
}

export function readQueueOptions(env: Environment): Omit<BatchSpanProcessorOptions, 'exporter'> {
  return omitUndefined({
    maxQueueSize: readCount(env['OTEL_BSP_MAX_QUEUE_SIZE']) ?? QUEUE_SIZE,
    maxExportBatchSize: readCount(env['OTEL_BSP_MAX_EXPORT_BATCH_SIZE']),
    scheduledDelayMillis: readCount(env['OTEL_BSP_SCHEDULE_DELAY']),
    exportTimeoutMillis: readCount(env['OTEL_BSP_EXPORT_TIMEOUT']),
  });
}

export function readSpanLimits(env: Environment): SpanLimits {
  const readLimit = (name: string): number | undefined =>
    readCount(env[`OTEL_SPAN_${name}_LIMIT`]) ?? readCount(env[`OTEL_${name}_LIMIT`]);
  return omitUndefined({
    attributeValueLengthLimit: readLimit('ATTRIBUTE_VALUE_LENGTH'),
    attributeCountLimit: readLimit('ATTRIBUTE_COUNT'),
    eventCountLimit: readLimit('EVENT_COUNT'),
    linkCountLimit: readLimit('LINK_COUNT'),
  });
}

function createRatioSampler(ratio: number): Sampler {
  if (ratio === 1) return new AlwaysOnSampler();
  return ratio === 0 ? new AlwaysOffSampler() : new TraceIdRatioBasedSampler(ratio);
}

/** OpenTelemetry's specification treats an invalid value like a missing one. */
function readCount(text: string | undefined): number | undefined {
  return /^\s*\d+\s*$/.test(text ?? '') ? Number(text) : undefined;
}
