/** The scripted model of all agents. */
const { ScriptedModel } = require('../../dist/testing');
const { makeText } = require('../chat/work');

/** After the message `NAME: call TOOL 3 times`, it calls that tool three times in a row. Then it answers. */
function startModel() {
  return ScriptedModel.start(({ messages }) => {
    const asked = messages.findLastIndex(({ role, text }) => role === 'user' && / \d+ times/.test(text));
    const [, name, tool, times] = /([\w-]+): call (\w+) (\d+) times/.exec(messages[asked].text);
    const made = messages.slice(asked).filter(({ role }) => role === 'assistant').length;
    if (made >= Number(times)) return makeText(name, 60);
    return { kind: 'answer', toolCalls: [{ name: tool, input: { order: `${name}-${made}` } }] };
  });
}

module.exports = { startModel };
