import { type Document, isMap, isScalar, isSeq } from 'yaml';
import type { Malformed, Path } from './json-text';
import { parseJson } from '../../core/values/json';

/**
 * Returns the JSON types that the agent of a step accepts at a path of its input. Returns an empty list if
 * they are unknown.
 */
export type InputTypes = (agent: string, path: Path) => readonly string[];

/**
 * Finds numbers in the inputs of steps that would lose digits, such as the postcode 02139 or the version
 * 1.10. If the agent expects a text, the number becomes the text from the file. If the agent expects a
 * number, it stays a number. If the type is unknown, `19.50` stays a number, with a warning. Numbers that
 * JSON does not allow, such as 02139, are then errors.
 */
export function ambiguousNumbers(
  document: Document.Parsed,
  text: string,
  types: InputTypes,
): { errors: Malformed[]; warnings: Malformed[] } {
  const errors: Malformed[] = [];
  const warnings: Malformed[] = [];
  const look = (node: unknown, agent: string, path: Path): void => {
    if (isMap(node)) {
      for (const { key, value } of node.items)
        look(value, agent, [...path, isScalar(key) ? String(key.value) : '']);
    } else if (isSeq(node)) node.items.forEach((item, index) => look(item, agent, [...path, index]));
    else if (isScalar(node) && typeof node.value === 'number') {
      const { value, source = '' } = node;
      if (source === '' || source === String(value)) return;
      const offset = node.range?.[0] ?? 0;
      const taken = types(agent, path);
      const [asText, asNumber] = [
        taken.includes('string'),
        taken.some((type) => /^(number|integer)$/.test(type)),
      ];
      if (asText && !asNumber) node.value = source;
      else if ((asText || !asNumber) && !JSON_NUMBER.test(source)) {
        const message = `${source} may be a text or the number ${value}: write "${source}" in quotes, or ${value}`;
        errors.push({ offset, message });
      } else if (asText || !asNumber) {
        const message = `${source} is read as the number ${value}: write "${source}" in quotes if it is a text, otherwise ${value}`;
        warnings.push({ offset, message });
      }
    }
  };
  const steps = document.get('steps');
  for (const step of isSeq(steps) ? steps.items : []) {
    if (!isMap(step)) continue;
    look(step.get('input', true), String(step.get('agent')), []);
    const before = errors.length;
    look(step.getIn(['compensate', 'input'], true), String(step.getIn(['compensate', 'agent'])), []);
    // Released versions accept these numbers in a compensation.
    warnings.push(...errors.splice(before));
  }
  // In JSON, numbers are never ambiguous.
  return isJson(text) ? { errors: [], warnings: [] } : { errors, warnings };
}

const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[-+]?\d+)?$/i;

function isJson(text: string): boolean {
  return parseJson(text) !== undefined;
}
