import { searchFacts } from '../../../src/models/memory/search-facts';

const FACTS = ['Is allergic to peanuts', 'Is at home in Zürich', 'Is a nurse', '喜欢绿茶', 'Has two cats'];

test.each([
  ['PEANUT', ['Is allergic to peanuts']],
  ['zurich?', ['Is at home in Zürich']],
  ['绿茶', ['喜欢绿茶']],
  ['is it a cat', ['Is a nurse', 'Has two cats', 'Is at home in Zürich', 'Is allergic to peanuts']],
  ['dog', []],
  [' ', FACTS.toReversed()],
])('the query "%s" finds %j', (query, expected) => {
  const facts = FACTS.map((text) => ({ text }));
  expect(searchFacts(facts, query).map(({ text }) => text)).toEqual(expected);
});
