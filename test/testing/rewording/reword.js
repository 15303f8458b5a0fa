// Preload: changes the sentences in the code that writes to models, as a later release might.
const Module = require('node:module');
const { parseSync, printSync } = require('@swc/core');

const REWORDED =
  /dist[\\/](models|storage[\\/](thread|transcript)|core[\\/](prompts|delegation)|util[\\/]untrusted|activities[\\/](election|schemas)|features[\\/]thread[\\/]worker)\b/;
/** The first space between two words. */
const SENTENCE = /(?<=^[^<>\\|]*?[A-Za-z]) (?=[a-z]+[ .,:])|(?<=^(?:Goal|Input))(?=:)/;
const MARK = ' REWORDED ';

/** Cadre quotes these words of the AI SDK, so they are not its own. */
const OF_SDK = 'Error message: ';
/** This file has only the error texts of AI SDK 6, which must never change. The released cassettes contain them. */
const FILE_OF_SDK = /step-messages\.js$/;

const reword = (text) => (text === OF_SDK ? text : text.replace(SENTENCE, MARK));

function visit(node) {
  if (typeof node !== 'object' || node === null) return;
  if (node.type === 'StringLiteral' && SENTENCE.test(node.value))
    Object.assign(node, { value: reword(node.value), raw: JSON.stringify(reword(node.value)) });
  if (node.type === 'TemplateElement')
    Object.assign(node, { raw: reword(node.raw), cooked: reword(node.cooked ?? '') });
  for (const child of Object.values(node)) visit(child);
}

const compile = Module.prototype._compile;
Module.prototype._compile = function (source, path, ...rest) {
  if (!REWORDED.test(path) || FILE_OF_SDK.test(path) || path.includes('node_modules'))
    return compile.call(this, source, path, ...rest);
  const program = parseSync(source, { syntax: 'ecmascript', target: 'es2022' });
  visit(program);
  return compile.call(this, printSync(program, { jsc: { target: 'es2022' } }).code, path, ...rest);
};
