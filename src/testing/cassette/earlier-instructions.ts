/** Versions up to 0.3.0 left out the paragraph on untrusted text if `prepareStep` replaced the instructions. */
import { valueAt } from '../../core/json';
import { UNTRUSTED_RULE } from '../../util/untrusted';

/** Removes the paragraph from a request's body. It follows the instructions in their text, or as a separate message. */
export function removeUntrustedRule(body: unknown): unknown {
  const isRule = (item: unknown): boolean =>
    (valueAt(item, ['content']) ?? valueAt(item, ['text'])) === UNTRUSTED_RULE;
  return JSON.parse(JSON.stringify(body ?? null), (_key, value: unknown) => {
    if (Array.isArray(value)) return value.filter((item) => !isRule(item));
    return typeof value === 'string' ? value.replace(`\n\n${UNTRUSTED_RULE}`, '') : value;
  });
}
