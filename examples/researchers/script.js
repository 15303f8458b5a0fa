// The pages of the library, and the scripted model. All researchers want the same pages in the same order.
const PAGES = Array.from({ length: 20 }, (_, index) => `lighthouse-${index + 1}`);

/** @param {string} page */
function writePage(page) {
  return `The keeper of ${page} lit its lamp in ${1800 + 5 * PAGES.indexOf(page)}.`;
}

/**
 * Returns the pages that have a finding in the prompt.
 * @param {import('cadre/testing').ScriptedRequest} request
 */
function listKnownPages({ messages }) {
  return PAGES.filter((page) => messages[0]?.text.includes(`- ${page}: "${writePage(page)}"`));
}

/** @type {import('cadre/testing').Script} */
function answer(request) {
  const { system, messages } = request;
  const known = listKnownPages(request);
  if (system.startsWith('Write')) return `A report on ${known.length} lighthouses.`;

  const calls = messages.flatMap(({ toolCalls }) => toolCalls);
  const tried = calls.map(({ input }) => input.page);
  const finding = /The keeper .*?\./.exec(calls.length > 0 ? messages.at(-1).text : '')?.[0];
  if (finding !== undefined) {
    const topic = /^Topic: (.*)/.exec(messages[0].text)[1];
    return { kind: 'answer', toolCalls: [{ name: 'note', input: { topic, page: tried.at(-1), finding } }] };
  }
  const pages = /^Pages: (.*)/m.exec(messages[0].text)[1].split(', ');
  const page = pages.find((one) => !known.includes(one) && !tried.includes(one));
  if (page === undefined || calls.filter(({ name }) => name === 'note').length === 2) return 'Done.';
  return { kind: 'answer', toolCalls: [{ name: 'read', input: { page } }] };
}

module.exports = { PAGES, answer, listKnownPages, writePage };
