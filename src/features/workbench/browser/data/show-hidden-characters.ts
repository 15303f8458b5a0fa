import { type VNode, options } from 'preact';
import { visibleText } from './visible-text';

/** The attributes that a person reads or hears. The value of a field is data, so it stays exact. */
const SHOWN_ATTRIBUTES = ['title', 'placeholder', 'aria-label'];

/** Makes hidden characters visible in every text that is rendered. The data stays exact, so the page can send it back. */
export function showHiddenCharacters(): void {
  const earlierHook = options.vnode?.bind(options);
  options.vnode = (node) => {
    revealNode(node);
    earlierHook?.(node);
  };
}

function revealNode(node: VNode): void {
  // The props of a text node are its text.
  const props: unknown = node.props;
  if (typeof props === 'string') Object.assign(node, { props: visibleText(props) });
  if (typeof node.type !== 'string') return;
  for (const name of SHOWN_ATTRIBUTES) {
    const text: unknown = Reflect.get(node.props, name);
    if (typeof text === 'string') Reflect.set(node.props, name, visibleText(text));
  }
}
