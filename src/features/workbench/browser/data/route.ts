/** The address of the page, and links that change it without loading the page again. */
import { useLayoutEffect, useState } from 'preact/hooks';

const CHANGED = 'cadre:route';

/** Calls `update` after each navigation. Only the callback of the first render is used. */
function useNavigation(update: () => void): void {
  // `useEffect` runs after the paint, and would miss a navigation before it.
  useLayoutEffect(() => {
    for (const type of ['popstate', CHANGED]) addEventListener(type, update);
    return () => {
      for (const type of ['popstate', CHANGED]) removeEventListener(type, update);
    };
  }, []);
}

/** Returns the parts of the path: `['tasks', 'my-task']`. */
export function useRoute(): readonly string[] {
  const [path, setPath] = useState(location.pathname);
  useNavigation(() => setPath(location.pathname));
  return path.split('/').filter(Boolean).map(decoded);
}

export function go(path: string): void {
  history.replaceState({ scrollY }, '');
  history.pushState(null, '', path);
  dispatchEvent(new Event(CHANGED));
  scrollTo(0, 0);
}

/** Returns to the position at which a link has left a view. The browser cannot, because the view reads its rows later. */
export function restoreScrollOnBack(): void {
  addEventListener('popstate', ({ state }: { readonly state: { scrollY?: number } | null }) => {
    const top = state?.scrollY;
    if (!top) return;
    const done = new AbortController();
    const { signal } = done;
    const observer = new ResizeObserver(() => scrollTo(0, top));
    observer.observe(document.body);
    signal.addEventListener('abort', () => observer.disconnect());
    for (const type of ['popstate', CHANGED, 'wheel', 'pointerdown', 'keydown'])
      addEventListener(type, () => done.abort(), { signal });
  });
}

/** Returns the fields of the address's query, and a function that replaces them. Empty fields are left out. */
export function useQueryFields(): [Record<string, string>, (fields: Record<string, string>) => void] {
  const [query, setQuery] = useState(location.search);
  useNavigation(() => setQuery(location.search));
  const replace = (fields: Record<string, string>): void => {
    const text = new URLSearchParams(Object.entries(fields).filter(([, value]) => value !== '')).toString();
    history.replaceState(null, '', location.pathname + (text && `?${text}`));
    setQuery(location.search);
  };
  return [Object.fromEntries(new URLSearchParams(query)), replace];
}

/** Changes the address without a new entry in the browser's history. */
export function redirect(path: string): void {
  history.replaceState(null, '', path);
  dispatchEvent(new Event(CHANGED));
}

export function chatPath(id: string): string {
  return `/chat/${encodeURIComponent(id)}`;
}

/** Returns the id of an agent's form. A task can have the same name as an agent. */
export function agentFormId(agent: string): string {
  return `agent:${agent}`;
}

export function runAlonePath(agent: string): string {
  return `/new/${agentFormId(agent)}`;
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
