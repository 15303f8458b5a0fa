import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';

const MORE = 100;

interface GrowingListProps<Item> {
  readonly items: readonly Item[];
  /** Number of items that are shown at first. */
  readonly first: number;
  readonly class?: string;
  readonly children: (item: Item) => ComponentChildren;
}

/** The beginning of a list that may have thousands of items. */
export function GrowingList<Item>({
  items,
  first,
  class: name,
  children,
}: GrowingListProps<Item>): JSX.Element {
  const [shown, setShown] = useState(first);
  return (
    <>
      <ul class={name}>
        {items.slice(0, shown).map((item, index) => (
          <li key={index}>{children(item)}</li>
        ))}
      </ul>
      {items.length > shown && (
        <button type="button" class="quiet" onClick={() => setShown(shown + MORE)}>
          Show more ({(items.length - shown).toLocaleString('en')} left)
        </button>
      )}
    </>
  );
}
