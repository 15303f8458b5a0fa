import { useState } from 'preact/hooks';
import { call } from './call';
import { usePolled } from './use-polled';

const KEY = 'cadre.name';

/** Returns the name that signs answers, and a function that changes it. The browser remembers it. */
export function usePersonName(): [string, (name: string) => void] {
  const [name, setName] = useState(localStorage.getItem(KEY));
  const { value: team } = usePolled(() => call('team'), 'team');
  const change = (next: string): void => {
    localStorage.setItem(KEY, next);
    setName(next);
  };
  return [name ?? team?.user ?? '', change];
}
