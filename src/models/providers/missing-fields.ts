/**
 * Reads whole answers of Chat Completions that the AI SDK rejects for a missing field: a tool call without
 * `arguments`, or a filtered answer without `message`. The SDK accepts both in a stream.
 */
import { isRecord, parseJson, valueAt } from '../../core/values/json';
import { isFilterReason } from '../output/finish-reason';

interface Generating<Options, Answer> {
  doGenerate(options: Options): PromiseLike<Answer>;
}

/** Calls `model`. If the response lacks such a field, the model parses it again with a default, without a second request. */
export async function generateWithDefaults<Options, Answer>(
  model: Generating<Options, Answer>,
  options: Options,
): Promise<Answer> {
  try {
    return await model.doGenerate(options);
  } catch (error) {
    const config = readConfig(model);
    const response = config && completeResponse(error);
    if (response === undefined) throw error;
    const value = { ...config, fetch: () => Promise.resolve(response) };
    try {
      return await (Object.create(model, { config: { value } }) as typeof model).doGenerate(options);
    } catch {
      throw error;
    }
  }
}

/** Returns the settings of a model class of the AI SDK. A wrapper has none, and no answer may bypass its checks. */
function readConfig(model: object): object | undefined {
  const config: unknown = Reflect.get(model, 'config');
  const isMethod =
    Reflect.get(model, 'doGenerate') === valueAt(Reflect.getPrototypeOf(model), ['doGenerate']);
  return isMethod && isRecord(config) && typeof config['url'] === 'function' ? config : undefined;
}

/** Returns the response in `error` with the missing fields, or undefined if it lacks none. */
function completeResponse(error: unknown): Response | undefined {
  if (!isRecord(error) || error['statusCode'] !== 200) return undefined;
  const body = parseJson(String(error['responseBody']));
  const [choice] = listRecords(valueAt(body, ['choices']));
  if (choice === undefined || valueAt(body, ['error']) || choice['error']) return undefined;
  const received = JSON.stringify(choice);
  if (isFilterReason(String(choice['finish_reason']))) choice['message'] ??= {};
  for (const { function: call } of listRecords(valueAt(choice, ['message', 'tool_calls']))) {
    if (isRecord(call)) call['arguments'] ??= '';
  }
  if (JSON.stringify(choice) === received) return undefined;
  return Response.json(body, { headers: error['responseHeaders'] ?? {} });
}

function listRecords(value: unknown): Record<string, unknown>[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}
