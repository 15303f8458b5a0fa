import { setLazyDetails } from './sdk-activator';

/**
 * Returns a function to call whenever `details` would return a new text. It updates the workflow's current
 * details. The text is only created when a client asks for it, which is rare.
 */
export function showDetails(details: () => string): () => void {
  return () => setLazyDetails(details);
}
