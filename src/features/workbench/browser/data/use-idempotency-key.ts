import { useState } from 'preact/hooks';

/** Returns the key for a button's requests, and a function that replaces it. Replace it only when the outcome is known. */
export function useIdempotencyKey(): [string, () => void] {
  const [key, setKey] = useState(makeKey);
  return [key, () => setKey(makeKey())];
}

function makeKey(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}
