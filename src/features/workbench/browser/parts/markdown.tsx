/**
 * Shows Markdown of agents, models and documents. The text becomes elements directly and never HTML, so it cannot add scripts,
 * styles or forms. Images would report to their server that the page was opened, so they are links.
 */
import type { Nodes, Parents, Table } from 'mdast';
import { fromMarkdown } from 'mdast-util-from-markdown';
import { gfmFromMarkdown } from 'mdast-util-gfm';
import { gfm } from 'micromark-extension-gfm';
import type { ComponentChildren, JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { isQuickToParse } from '../data/parse-time';
import { visibleText } from '../data/visible-text';
import { LongText } from './long-text';

const LINK_PROTOCOLS: readonly string[] = ['http:', 'https:', 'mailto:'];

export function Markdown({ text }: { readonly text: string }): JSX.Element {
  const content = useMemo(() => (isQuickToParse(text) ? parsed(text) : undefined), [text]);
  if (content === undefined) return <LongText text={text} />;
  return <div class="markdown">{content}</div>;
}

function parsed(text: string): ComponentChildren {
  // The parser would drop or replace some control characters.
  const tree = fromMarkdown(visibleText(text), { extensions: [gfm()], mdastExtensions: [gfmFromMarkdown()] });
  return children(tree);
}

function children({ children: nodes }: Pick<Parents, 'children'>): ComponentChildren {
  return (nodes as Nodes[]).map((node, index) => <Node key={index} node={node} />);
}

function Node({ node }: { readonly node: Nodes }): ComponentChildren {
  switch (node.type) {
    case 'text':
      return node.value;
    case 'html':
      return node.value;
    case 'paragraph':
      return <p>{children(node)}</p>;
    case 'heading':
      return <Heading depth={node.depth}>{children(node)}</Heading>;
    case 'strong':
      return <strong>{children(node)}</strong>;
    case 'emphasis':
      return <em>{children(node)}</em>;
    case 'delete':
      return <s>{children(node)}</s>;
    case 'inlineCode':
      return <code>{node.value}</code>;
    case 'code':
      return (
        <pre>
          <code>{node.value}</code>
        </pre>
      );
    case 'blockquote':
      return <blockquote>{children(node)}</blockquote>;
    case 'list':
      return node.ordered ? <ol start={node.start ?? 1}>{children(node)}</ol> : <ul>{children(node)}</ul>;
    case 'listItem':
      return (
        <li>
          {typeof node.checked === 'boolean' && (
            <input type="checkbox" checked={node.checked} disabled aria-label="done" />
          )}
          {children(node)}
        </li>
      );
    case 'table':
      return <MarkdownTable table={node} />;
    case 'thematicBreak':
      return <hr />;
    case 'break':
      return <br />;
    case 'link':
      return <SafeLink url={node.url}>{children(withoutImages(node))}</SafeLink>;
    case 'image':
      return <SafeLink url={node.url}>{`image: ${node.alt || 'without a description'}`}</SafeLink>;
    case 'linkReference':
    case 'footnoteDefinition':
      return children(node);
    case 'imageReference':
      return node.alt ?? '';
    case 'footnoteReference':
      return `[${node.identifier}]`;
    case 'definition':
      return <p>{`[${node.label ?? node.identifier}]: ${node.url}`}</p>;
    default:
      return null;
  }
}

/** Replaces images by their text. They are links, and a link cannot be in another one. */
function withoutImages<Node extends Parents>(parent: Node): Node {
  const replaced = (parent.children as Nodes[]).map((node): Nodes => {
    if (node.type === 'image') return { type: 'text', value: `image: ${node.alt ?? ''} (${node.url})` };
    return 'children' in node ? withoutImages(node) : node;
  });
  return { ...parent, children: replaced };
}

/** The page has its own headings above, so those of a text start at the third level. */
function Heading({ depth, children: text }: { depth: number; children: ComponentChildren }): JSX.Element {
  if (depth === 1) return <h3>{text}</h3>;
  return depth === 2 ? <h4>{text}</h4> : <h5>{text}</h5>;
}

function MarkdownTable({ table }: { readonly table: Table }): JSX.Element {
  const [head, ...rows] = table.children;
  return (
    <div class="scrolls" tabIndex={0}>
      <table>
        <thead>
          <tr>
            {head?.children.map((cell, index) => (
              <th key={index}>{children(cell)}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={index}>
              {row.children.map((cell, column) => (
                <td key={column}>{children(cell)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

interface SafeLinkProps {
  readonly url: string;
  readonly children: ComponentChildren;
}

/** A link that names its destination, whatever its text says. Other protocols than those of pages and mail are shown as text. */
function SafeLink({ url, children: text }: SafeLinkProps): JSX.Element {
  const target = URL.canParse(url) ? new URL(url) : undefined;
  if (target === undefined || !LINK_PROTOCOLS.includes(target.protocol)) {
    return (
      <span>
        {text} <span class="destination">({url})</span>
      </span>
    );
  }
  return (
    <a href={target.href} target="_blank" rel="noopener noreferrer nofollow">
      {text} <span class="destination">({target.host || target.pathname})</span>
    </a>
  );
}
