// Preload that keeps `fetch` on this machine. Without it, `next dev` asks npm's registry for a newer version.
const { fetch } = globalThis;

globalThis.fetch = async (input, init) => {
  const { hostname } = new URL(input.url ?? input);
  if (!['', 'localhost', '127.0.0.1'].includes(hostname))
    throw new TypeError(`A test may not fetch from ${hostname}`);
  return fetch(input, init);
};
