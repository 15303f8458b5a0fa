import { canonicalJson } from '../../../core/values/json';

export function formatValue(value: unknown): string {
  return value === undefined ? 'absent' : canonicalJson(value);
}

export function formatChange(before: unknown, after: unknown): string {
  return `${formatValue(before)} → ${formatValue(after)}`;
}
