/**
 * Keeps drafts, filters and choices for the lifetime of the browser's tab.
 *
 * 1. `values` has the current value of each name. The session storage has a copy, which a reload reads.
 * 2. A name without a value has the initial value of its hook.
 */
import { type Dispatch, type StateUpdater, useCallback, useState } from 'preact/hooks';

const PREFIX = 'cadre.kept.';
const values = new Map<string, unknown>();

/**
 * A `useState` whose value survives Back and a reload. The value must be JSON.
 * `name` must identify the subject, such as `rows ID`. `toStored` returns the part of the value that survives a reload.
 */
export function useKept<Value>(
  name: string,
  initial: Value,
  toStored: (value: Value) => Value = (value) => value,
): [Value, Dispatch<StateUpdater<Value>>] {
  const [, setChanges] = useState(0);
  const read = (): Value => (load(name) as Value | undefined) ?? initial;
  const change = useCallback<Dispatch<StateUpdater<Value>>>(
    (next) => {
      const value = typeof next === 'function' ? (next as (before: Value) => Value)(read()) : next;
      values.set(name, value);
      store(name, value === initial ? undefined : toStored(value));
      setChanges((count) => count + 1);
    },
    [name],
  );
  return [read(), change];
}

function load(name: string): unknown {
  if (!values.has(name)) values.set(name, JSON.parse(sessionStorage.getItem(PREFIX + name) ?? 'null'));
  return values.get(name);
}

function store(name: string, value: unknown): void {
  sessionStorage.removeItem(PREFIX + name);
  try {
    if (value !== undefined) sessionStorage.setItem(PREFIX + name, JSON.stringify(value));
  } catch {
    // The storage is full, so this value survives only until a reload.
  }
}
