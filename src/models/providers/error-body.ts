/** Reads responses that have only an error. Some gateways send them with status 200, and the real status in the body. */
import { isRecord, parseJson, valueAt } from '../../core/values/json';

/** The fields in which the providers' APIs return an answer, or what it has cost. */
const ANSWER_FIELDS: readonly string[] = ['choices', 'output', 'content', 'candidates', 'data', 'usage'];

/** The status of each known code and type. */
const NAMED_STATUSES: ReadonlyMap<unknown, number> = new Map([
  ['invalid_api_key', 401],
  ['authentication_error', 401],
  ['permission_error', 403],
  ['model_not_found', 404],
  ['rate_limit_exceeded', 429],
  ['rate_limit_error', 429],
  ['too_many_requests', 429],
  ['overloaded_error', 529],
]);

/** Returns the `error` of a body that has no answer. Gemini sends a list of one such body. */
export function findSoleError(body: unknown): unknown {
  const one: unknown = Array.isArray(body) ? body[0] : body;
  if (!isRecord(one) || !one['error']) return undefined;
  // The Responses API returns a failed answer in this form, and the AI SDK reads it.
  if (one['object'] === 'response') return undefined;
  return ANSWER_FIELDS.some((field) => isFilled(one[field])) ? undefined : one['error'];
}

function isFilled(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value);
}

/** Returns the status that the error in `body` states, or else `sent`, the status of the response. */
export function readStatus(body: unknown, sent: number): number {
  const error = findSoleError(body);
  const fields = ['code', 'status', 'type'].map((field) => valueAt(error, [field]));
  const stated = fields
    .map(Number)
    .find((status) => Number.isInteger(status) && status >= 400 && status < 600);
  // A sent 429 is always waited out. A gateway's 504 may be paid, so a 500 in its body must not make the call free.
  const isSentSafer = sent === 429 || (sent >= 500 && Number(stated) >= 500);
  if (stated !== undefined && !isSentSafer) return stated;
  // A name is less exact than a status. Groq calls a request that is too large `rate_limit_exceeded`.
  if (sent >= 400) return sent;
  return fields.map((name) => NAMED_STATUSES.get(name)).find(Boolean) ?? sent;
}

/** Gives a response with status 200 and only an error the status of that error. The AI SDK would discard its body. */
export async function withStatusOfError(response: Response): Promise<Response> {
  const isJson = response.headers.get('content-type')?.startsWith('application/json') === true;
  if (response.status !== 200 || !isJson) return response;
  let bytes: ArrayBuffer;
  try {
    bytes = await response.arrayBuffer();
  } catch (error) {
    // The connection broke. The AI SDK reports that with the status, which shows that the call may be paid.
    return new Response(new ReadableStream({ start: (body) => body.error(error) }), response);
  }
  const body = parseJson(new TextDecoder().decode(bytes));
  if (findSoleError(body) === undefined) return new Response(bytes, response);
  // An error without a status counts as that of a gateway: it is retried, and may be paid.
  const stated = readStatus(body, 200);
  return new Response(bytes, { status: stated === 200 ? 502 : stated, headers: response.headers });
}

/**
 * Returns a copy of a model of the AI SDK whose responses pass {@link withStatusOfError}. Returns other models unchanged,
 * such as a wrapper, whose `fetch` is out of reach.
 */
export function withErrorBodies<Model extends object>(model: Model): Model {
  const config: unknown = Reflect.get(model, 'config');
  if (!isRecord(config) || !('fetch' in config) || !isCopyable(model)) return model;
  const own = config['fetch'] as typeof fetch | undefined;
  const checked: typeof fetch = async (address, init) =>
    withStatusOfError(await (own ?? fetch)(address, init));
  return Object.create(Reflect.getPrototypeOf(model), {
    ...Object.getOwnPropertyDescriptors(model),
    config: { value: { ...config, fetch: checked }, enumerable: true },
  }) as Model;
}

/** Returns true for an instance of a base class without private members, which a copy would lack. */
function isCopyable(model: object): boolean {
  const isBaseClass = Reflect.getPrototypeOf(model.constructor) === Function.prototype;
  return isBaseClass && !/\.#|__private|__classPrivate/.test(String(model.constructor));
}
