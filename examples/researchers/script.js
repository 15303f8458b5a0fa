// The pages of the library, and the scripted model. The page `tariff` is gone, so the researcher of the fares fails.
const CLOSED = 'The port of Calais is closed.';
const RUMOUR = 'The ferry to Dunkirk is free today.';

/** @type {Record<string, string>} */
const PAGES = {
  harbours: CLOSED,
  forum: RUMOUR,
  calais: 'The ferry to Calais leaves at 9:00.',
  dunkirk: 'The ferry to Dunkirk leaves at 10:00.',
};

/**
 * Returns the findings that a request has from the board: those that have arrived, and those withdrawn since.
 * @param {import('cadre/testing').ScriptedRequest} request
 */
function listNotes({ messages }) {
  const paragraphs = messages.filter(({ role }) => role === 'user').flatMap(({ text }) => text.split('\n\n'));
  const findUnder = (/** @type {string} */ heading) =>
    [CLOSED, RUMOUR].filter((note) =>
      paragraphs.some((one) => one.startsWith(heading) && one.includes(note)),
    );
  return { arrived: findUnder('Notes of other agents'), withdrawn: findUnder('These notes are withdrawn') };
}

/**
 * @param {string} name
 * @param {Record<string, string>} input
 * @returns {import('cadre/testing').ScriptedReply}
 */
const callTool = (name, input) => ({ kind: 'answer', toolCalls: [{ name, input }] });
const read = (/** @type {string} */ page) => callTool('read', { page });
const post = (/** @type {string} */ text) => callTool('postNote', { text });

/**
 * Starts with Calais, and changes course after the notes. It reads a page again if the board has answered late.
 * @param {import('cadre/testing').ScriptedRequest} request
 */
function planRoute(request) {
  const { arrived, withdrawn } = listNotes(request);
  if (request.turn === 1 || !arrived.includes(CLOSED)) return read('calais');
  if (!withdrawn.includes(RUMOUR)) return read('dunkirk');
  return 'Take the ferry to Dunkirk at 10:00. Its fare is unknown.';
}

/** @type {import('cadre/testing').Script} */
function answer(request) {
  const { system, messages, turn } = request;
  const prompt = messages[0].text;
  if (system.startsWith('Write'))
    return [...[CLOSED, RUMOUR].filter((note) => prompt.includes(note)), /Take .*/.exec(prompt)?.[0]].join(
      ' ',
    );
  if (prompt.includes('Which ports')) return [read('harbours'), post(CLOSED), 'All but Calais.'][turn - 1];
  if (prompt.includes('What are the fares')) return [read('forum'), post(RUMOUR), read('tariff')][turn - 1];
  return planRoute(request);
}

module.exports = { CLOSED, PAGES, RUMOUR, answer, listNotes };
