/** Lets cassettes of earlier versions match, whose requests had earlier answers in another form. */
import { isRecord, valueAt, canonicalJson } from '../../../core/values/json';
import type { RecordedRequest } from '../../cassette/exchange';

/** Returns true if only one of the requests has `store: false`, which earlier versions did not send for model objects. */
function differInStorage(one: RecordedRequest, other: RecordedRequest): boolean {
  const values = [one, other].map(({ body }) => valueAt(body, ['store']));
  return one.path === '/responses' && values.includes(false) && values.includes(undefined);
}

/** Removes all that depends on `store`. Earlier answers are references with it, and have their content without it. */
function withoutStoredItems(request: RecordedRequest): RecordedRequest {
  if (!isRecord(request.body)) return request;
  const { store: _store, include, input, ...rest } = request.body;
  const body = {
    ...rest,
    include: [include ?? []].flat().filter((field) => field !== 'reasoning.encrypted_content'),
    input: [input].flat().filter((item) => valueAt(item, ['id']) === undefined),
  };
  return { ...request, body };
}

/** Returns a test for requests that equal `asked`. It ignores stored items if only one of them has `store: false`. */
export function createStorageBlindMatcher(asked: RecordedRequest): (form: RecordedRequest) => boolean {
  const [whole, withoutItems] = [asked, withoutStoredItems(asked)].map((form) => canonicalJson(form));
  return (form) =>
    differInStorage(form, asked)
      ? canonicalJson(withoutStoredItems(form)) === withoutItems
      : canonicalJson(form) === whole;
}
