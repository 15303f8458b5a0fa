import { useEffect, useState } from 'preact/hooks';

/** Time in ms after the last key press until a search starts. */
const TYPING = 250;

/** Returns `typed` once the person has paused. */
export function useSettled(typed: string): string {
  const [settled, setSettled] = useState(typed);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(typed), TYPING);
    return () => clearTimeout(timer);
  }, [typed]);
  return settled;
}
