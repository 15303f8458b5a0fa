import { useContext, useLayoutEffect, useState } from 'preact/hooks';
import { Team } from './team';

const KEY = 'cadre.name';
const CHANGED = 'cadre:name';

/** Returns the name that signs answers, and a function that changes it on all cards. The browser remembers it. */
export function usePersonName(): [string, (name: string) => void] {
  const [name, setName] = useState(localStorage.getItem(KEY));
  const team = useContext(Team);
  useLayoutEffect(() => {
    const update = (): void => setName(localStorage.getItem(KEY));
    for (const type of ['storage', CHANGED]) addEventListener(type, update);
    return () => {
      for (const type of ['storage', CHANGED]) removeEventListener(type, update);
    };
  }, []);
  return [name ?? team?.user ?? '', saveName];
}

function saveName(name: string): void {
  localStorage.setItem(KEY, name);
  dispatchEvent(new Event(CHANGED));
}
