/**
 * Keeps the authors of entries apart from their siblings in JSON. A worker of 0.7.0 may finish its pinned tasks next
 * to newer ones. It refuses a sibling with an author, but ignores a further field of the knowledge.
 */
import { type CausalContext, type Dot, contextOf, covers } from './causal-context';
import { type Knowledge, eachKey } from './knowledge';
import { type Entries, type Sibling, authorOf, dotOf, termOf } from './sibling';

/** The dots of the siblings that each agent has written. */
export type Authors = ReadonlyMap<string, CausalContext>;

export function collectAuthors(knowledge: Knowledge): Authors {
  const written = new Map<string, Dot[]>();
  for (const { siblings } of eachKey(knowledge)) {
    for (const sibling of siblings) {
      const author = authorOf(sibling);
      if (author === undefined) continue;
      const dots = written.get(author) ?? [];
      dots.push(dotOf(sibling));
      written.set(author, dots);
    }
  }
  return new Map([...written].map(([author, dots]) => [author, contextOf(dots)]));
}

export function removeAuthor(sibling: Sibling): Sibling {
  const [replica, counter, ms, logical, value, term, author] = sibling;
  if (author === undefined) return sibling;
  return term ? [replica, counter, ms, logical, value, term] : [replica, counter, ms, logical, value];
}

export function restoreAuthors(entries: Entries, authors: Authors): void {
  for (const [key, siblings] of entries) {
    const restored = siblings.map((sibling) => restoreAuthor(sibling, authors));
    entries.set(key, restored);
  }
}

function restoreAuthor(sibling: Sibling, authors: Authors): Sibling {
  const [replica, counter, ms, logical, value] = sibling;
  for (const [author, dots] of authors)
    if (covers(dots, replica, counter))
      return [replica, counter, ms, logical, value, termOf(sibling), author];
  return sibling;
}
