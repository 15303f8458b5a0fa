/** A file of a message. Its address is a data URL, or belongs to the page's chat handler. */
import type { FileUIPart } from 'ai';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { PageError, tokenHeader } from '../data/call';
import { Action } from '../parts/action';

/** In pixels. */
const PREVIEW_SIZE = 640;

export function Attachment({ file }: { readonly file: FileUIPart }): JSX.Element {
  return (
    <p class="attachment">
      {file.mediaType.startsWith('image/') && <Preview key={file.url} file={file} />}
      <Action run={() => download(file)}>↓ {file.filename ?? file.mediaType}</Action>
    </p>
  );
}

/** Uses a canvas, because an `img` cannot send the token, and the security policy forbids data URLs. */
function Preview({ file: { url, filename = 'Image' } }: { readonly file: FileUIPart }): JSX.Element {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [isDrawn, setIsDrawn] = useState(false);
  useEffect(() => {
    // A file that the browser cannot draw still has its button.
    if (canvas.current)
      draw(canvas.current, url).then(
        () => setIsDrawn(true),
        () => undefined,
      );
  }, [url]);
  return <canvas ref={canvas} role="img" aria-label={filename} hidden={!isDrawn} />;
}

async function draw(canvas: HTMLCanvasElement, url: string): Promise<void> {
  const image = await createImageBitmap(url.startsWith('data:') ? decodeDataUrl(url) : await fetchFile(url));
  const scale = Math.min(1, PREVIEW_SIZE / Math.max(image.width, image.height));
  canvas.width = Math.ceil(image.width * scale);
  canvas.height = Math.ceil(image.height * scale);
  canvas.getContext('2d')?.drawImage(image, 0, 0, canvas.width, canvas.height);
  image.close();
}

function decodeDataUrl(url: string): Blob {
  return new Blob([Uint8Array.from(atob(url.slice(url.indexOf(',') + 1)), (byte) => byte.charCodeAt(0))]);
}

async function fetchFile(url: string): Promise<Blob> {
  const response = await fetch(url, { headers: tokenHeader() });
  if (!response.ok) throw new PageError({ type: 'Refused', message: await response.text() });
  return new Blob([await response.blob()], { type: 'application/octet-stream' });
}

/** Saves a file. A plain link would not send the token. */
async function download({ url, filename = 'file' }: FileUIPart): Promise<void> {
  const link = Object.assign(document.createElement('a'), { href: url, download: filename });
  if (url.startsWith('data:')) return link.click();
  link.href = URL.createObjectURL(await fetchFile(url));
  link.click();
  URL.revokeObjectURL(link.href);
}
