/** An OTLP/HTTP receiver of traces on loopback. It reads protobuf and JSON, and refuses other requests. */
import { once } from 'node:events';
import { type IncomingMessage, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { parse } from 'protobufjs';
import { until } from './cli';

export interface ReceivedSpan {
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  /** Empty for a root span. */
  readonly parentSpanId: string;
  readonly kind: number;
  readonly status: { readonly code?: number; readonly message?: string };
  readonly attributes: Readonly<Record<string, unknown>>;
  readonly service: unknown;
}

/** The fields of OTLP that the tests read. */
const REQUEST = parse(`syntax = "proto3";
message Request { repeated ResourceSpans resource_spans = 1; }
message ResourceSpans { Resource resource = 1; repeated ScopeSpans scope_spans = 2; }
message Resource { repeated KeyValue attributes = 1; }
message ScopeSpans { repeated Span spans = 2; }
message Span { bytes trace_id = 1; bytes span_id = 2; bytes parent_span_id = 4; string name = 5; int32 kind = 6;
  repeated KeyValue attributes = 9; Status status = 15; }
message Status { string message = 2; int32 code = 3; }
message KeyValue { string key = 1; Value value = 2; }
message Values { repeated Value values = 1; }
message Value { oneof value { string string_value = 1; bool bool_value = 2; int64 int_value = 3;
  double double_value = 4; Values array_value = 5; } }`).root.lookupType('Request');

type Value = { readonly arrayValue?: { readonly values: readonly Value[] } };
type WithAttributes = { readonly attributes?: readonly { readonly key: string; readonly value: Value }[] };
type WireSpan = Partial<Omit<ReceivedSpan, 'attributes'>> & WithAttributes;
type Request = { resourceSpans: { resource: WithAttributes; scopeSpans: { spans: WireSpan[] }[] }[] };

export class OtlpReceiver {
  readonly spans: ReceivedSpan[] = [];
  /** The bodies of all requests, to search for content. */
  text = '';
  readonly headers: IncomingMessage['headers'][] = [];
  private readonly server = createServer((request, response) => {
    void this.take(request)
      .catch(() => 400)
      .then((status) => response.writeHead(status).end());
  });

  static async start(): Promise<OtlpReceiver> {
    const receiver = new OtlpReceiver();
    await once(receiver.server.listen(0, '127.0.0.1'), 'listening');
    return receiver;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** Waits for the span of a task, and returns it. */
  async taskSpan(id: string): Promise<ReceivedSpan> {
    const find = (): ReceivedSpan | undefined =>
      this.spans.find(
        (span) => span.name.startsWith('invoke_workflow') && span.attributes['cadre.task.id'] === id,
      );
    await until(() => find() !== undefined);
    return find() as ReceivedSpan;
  }

  /** Returns a sorted line for each span of a trace, with the names of its ancestors. `?` is an unknown parent. */
  paths(traceId: string): string[] {
    // A repeated workflow task exports the span of its task again.
    const ofTrace = this.spans.filter((span) => span.traceId === traceId);
    const spans = [...new Map(ofTrace.map((span) => [span.spanId, span])).values()];
    const pathOf = (span: ReceivedSpan | undefined): string => {
      if (span === undefined) return '?';
      const parent = spans.find(({ spanId }) => spanId === span.parentSpanId);
      return span.parentSpanId === '' ? span.name : `${pathOf(parent)} > ${span.name}`;
    };
    return spans.map(pathOf).sort();
  }

  close(): Promise<void> {
    this.server.closeAllConnections();
    return new Promise((resolve) => this.server.close(() => resolve()));
  }

  private async take(request: IncomingMessage): Promise<number> {
    const body = await buffer(request);
    const type = request.headers['content-type'];
    if (request.url !== '/v1/traces') return 404;
    if (request.method !== 'POST') return 405;
    if (type !== 'application/json' && type !== 'application/x-protobuf') return 415;
    const isJson = type === 'application/json';
    const { resourceSpans } = (
      isJson
        ? JSON.parse(body.toString())
        : REQUEST.toObject(REQUEST.decode(body), { longs: Number, bytes: String })
    ) as Request;
    const hex = (id = ''): string => (isJson ? id : Buffer.from(id, 'base64').toString('hex'));
    for (const { resource, scopeSpans } of resourceSpans) {
      for (const span of scopeSpans.flatMap(({ spans }) => spans)) {
        const { name = '', kind = 0, status = {} } = span;
        const ids = {
          traceId: hex(span.traceId),
          spanId: hex(span.spanId),
          parentSpanId: hex(span.parentSpanId),
        };
        const service = attributesOf(resource)['service.name'];
        this.spans.push({ name, kind, status, ...ids, attributes: attributesOf(span), service });
      }
    }
    this.text += body.toString();
    this.headers.push(request.headers);
    return 200;
  }
}

function attributesOf({ attributes = [] }: WithAttributes): Record<string, unknown> {
  const plain = (value: Value): unknown => value.arrayValue?.values.map(plain) ?? Object.values(value)[0];
  return Object.fromEntries(attributes.map(({ key, value }) => [key, plain(value)]));
}
