/** The content of the chats. All systems get the same. The words are made up, and compress about as well as prose. */

const LETTERS = 'eeeetttaaaooiinnsshhrrdlcumwfgypbvk';
const VOCABULARY = 4000;
/** Number of pieces in an answer. Each piece is one word. */
const PIECES = 300;

/** Returns a function that returns the same numbers from 0 to 1 for the same seed. */
function seededRandom(seed) {
  let state = 7;
  for (const letter of String(seed)) state = (Math.imul(state, 31) + letter.charCodeAt(0)) | 0;
  return () => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return state / 2 ** 32;
  };
}

/** Returns a word of the vocabulary. Words with a low rank are frequent and short. */
function makeWord(rank) {
  const random = seededRandom(rank * 7919);
  // The first numbers of similar seeds are similar.
  random();
  const length = 2 + Math.floor(Math.log(rank) * (0.3 + 0.6 * random()));
  return Array.from({ length }, () => LETTERS[Math.floor(random() * LETTERS.length)]).join('');
}

/** Returns `count` words. Each but the first begins with a space. */
function makePieces(seed, count = PIECES) {
  const random = seededRandom(seed);
  return Array.from(
    { length: count },
    (_, at) => `${at === 0 ? '' : ' '}${makeWord(Math.floor(VOCABULARY ** random()))}`,
  );
}

function makeText(seed, count = PIECES) {
  return makePieces(seed, count).join('');
}

const INSTRUCTIONS = `Help the customer. ${makeText('instructions', 600)}`;

/** The agent's tool. */
function lookUp({ order }) {
  return { order, status: 'shipped', notes: makeText(`notes ${order}`, 200) };
}

/** Returns a user's `UIMessage`. Its first two words tell the model how to answer. See model.js. */
function makeQuestion(pace, id) {
  const text = `${pace} ${id} ${makeText(`question ${id}`, 20)}`;
  return { id, role: 'user', parts: [{ type: 'text', text }] };
}

/** Returns the `UIMessage`s of `count` turns, for an import. */
function makeTurns(chat, count) {
  const ids = Array.from({ length: count }, (_, at) => `${chat}-old${at}`);
  return ids.flatMap((id) => {
    const input = { order: id };
    const call = { type: 'tool-order', toolCallId: `call-${id}`, input, output: lookUp(input) };
    const parts = [
      { type: 'step-start' },
      { ...call, state: 'output-available' },
      { type: 'step-start' },
      { type: 'text', text: makeText(id), state: 'done' },
    ];
    return [makeQuestion('quick', id), { id: `${id}-answer`, role: 'assistant', parts }];
  });
}

module.exports = { INSTRUCTIONS, PIECES, lookUp, makePieces, makeQuestion, makeText, makeTurns };
