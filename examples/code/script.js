// The answers of the scripted model. A list is an answer with tool calls.
const bash = (command) => ({ name: 'bash', input: { command } });

const FIXES = {
  subtotal: 's/{ price }) => sum + price/{ price, quantity }) => sum + price * quantity/',
  shipping: 's/subtotal > 50/subtotal >= 50/',
};

/** Returns the answers for the lead and for each bug. The simulated shell has no Node, so it prints the code instead. */
function listAnswers(hasNode) {
  const test = (name) =>
    bash(hasNode ? `node --test --test-reporter=tap --test-name-pattern='${name}'` : 'cat cart.js');
  const bugs = Object.keys(FIXES);
  const answers = {
    lead: [
      [test('.')],
      bugs.map((bug) => ({ name: 'coder', input: { bug } })),
      [test('.')],
      'Fixed two bugs.',
    ],
  };
  for (const bug of bugs) {
    const fix = `sed -i '${FIXES[bug]}' cart.js && mkdir -p changes && echo 'Fixed ${bug}' >> changes/${bug}.md`;
    answers[bug] = [[bash(fix)], [test(bug)], `Fixed ${bug}.`];
  }
  return answers;
}

/** Returns `lead`, or the bug of the coder that sent the request. */
function findSpeaker({ messages }) {
  return Object.keys(FIXES).find((bug) => messages[0].text.includes(bug)) ?? 'lead';
}

module.exports = { findSpeaker, listAnswers };
