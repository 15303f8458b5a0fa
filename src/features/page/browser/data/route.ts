/** The address of the page, and links that change it without loading the page again. */
import { useEffect, useState } from 'preact/hooks';

const CHANGED = 'cadre:route';

/** Returns the parts of the path: `['tasks', 'my-task']`. */
export function useRoute(): readonly string[] {
  const [path, setPath] = useState(location.pathname);
  useEffect(() => {
    const update = (): void => setPath(location.pathname);
    addEventListener('popstate', update);
    addEventListener(CHANGED, update);
    return () => {
      removeEventListener('popstate', update);
      removeEventListener(CHANGED, update);
    };
  }, []);
  return path.split('/').filter(Boolean).map(decoded);
}

export function go(path: string): void {
  history.pushState(null, '', path);
  dispatchEvent(new Event(CHANGED));
  scrollTo(0, 0);
}

export function taskPath(id: string): string {
  return `/tasks/${encodeURIComponent(id)}`;
}

export function threadPath(key: string): string {
  return `/threads/${key}`;
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
