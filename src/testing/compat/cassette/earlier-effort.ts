/** Lets cassettes of earlier versions match, in which the effort was not yet fitted to the model. */
import { isRecord, valueAt } from '../../../core/values/json';
import { asEffort, supportedEffort } from '../../../models/providers/supported-effort';
import type { RecordedRequest } from '../../cassette/exchange';

/** Models for which the AI SDK removed the efforts below `low`, so that a request had none. */
const LOST_LOW_EFFORTS = /^(?:openai\/gpt-6|anthropic\/claude-(?:opus-5-5|fable-5))/;

/** Objects that contain the effort, by path. Chat Completions has it at the top level. */
const PARENTS: Readonly<Record<string, string>> = { '/responses': 'reasoning', '/messages': 'output_config' };

/** Returns a recorded request with the effort that is sent in its place today. */
export function withTodaysEffort(request: RecordedRequest): RecordedRequest {
  const { provider, path, body } = request;
  if (!isRecord(body)) return request;
  const name = `${provider}/${String(body['model'])}`;
  const parent = PARENTS[path];
  const correct = (fields: unknown, field: string): Record<string, unknown> => {
    const { [field]: recorded, ...others } = isRecord(fields) ? fields : {};
    const wasLost = recorded === undefined && parent !== undefined && LOST_LOW_EFFORTS.test(name);
    const asked = wasLost ? 'low' : asEffort(recorded);
    const effort = asked === undefined ? recorded : supportedEffort(name, asked);
    return effort === undefined ? others : { ...others, [field]: effort };
  };
  if (parent === undefined) return { ...request, body: correct(body, 'reasoning_effort') };
  const { [parent]: before, ...rest } = body;
  const after = correct(before, 'effort');
  return { ...request, body: Object.keys(after).length === 0 ? rest : { ...rest, [parent]: after } };
}

/** Returns a request without the fields that an effort adds. */
export function removeEffort(request: RecordedRequest): RecordedRequest {
  if (!isRecord(request.body)) return request;
  const { reasoning_effort: _effort, ...body } = request.body;
  if (valueAt(body, ['thinking', 'type']) === 'disabled') delete body['thinking'];
  const parent = PARENTS[request.path];
  if (parent === undefined || !isRecord(body[parent])) return { ...request, body };
  const { effort: _nested, ...others } = body[parent];
  if (Object.keys(others).length === 0) delete body[parent];
  else body[parent] = others;
  return { ...request, body };
}
