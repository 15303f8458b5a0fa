/** Reads what a page of `cadre/chat` says about itself. It decides what that page gets, and grants no right. */
import { isRecord, shownJson } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { PROTOCOL, type PageState } from '../transport/protocol';
import { Refusal } from './refusal';

const LIST_MAXIMUM = 100;
const TEXT_MAXIMUM = 1000;

/** Returns undefined for other transports. Throws Refusal. */
export function readPageState(given: unknown): PageState | undefined {
  // An app may have its own field with this name.
  if (!isRecord(given) || !isText(given['id'])) return undefined;
  const readList = (field: string): string[] | undefined => {
    const list = given[field];
    if (list === undefined || (Array.isArray(list) && list.length <= LIST_MAXIMUM && list.every(isText)))
      return list;
    throw new Refusal(
      400,
      `Expected \`${PROTOCOL}.${field}\` to be a list of up to ${LIST_MAXIMUM} strings, got ${shownJson(list)}. Reload the page.`,
    );
  };
  const { id, request, watches, pieces } = given;
  const [turn, count] = Array.isArray(pieces) ? (pieces as unknown[]) : [];
  return {
    id,
    watches: watches === true,
    ...omitUndefined({
      position: readList('position'),
      unread: readList('unread'),
      shown: readList('shown'),
      stopped: readList('stopped'),
      seen: readList('seen'),
      request: isText(request) ? request : undefined,
      pieces: isText(turn) && typeof count === 'number' ? ([turn, count] as const) : undefined,
    }),
  };
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value.length <= TEXT_MAXIMUM;
}
