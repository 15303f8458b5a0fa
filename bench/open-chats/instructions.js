/** 50 KB of instructions. */
module.exports = { INSTRUCTIONS: 'Answer politely, and name the order that you mean. '.repeat(1000) };
