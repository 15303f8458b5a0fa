/** The agents and tools that all systems share. A workflow bundle imports this file, so it has only constants. */

const SUPERVISOR = 'Give each topic to a specialist, and then summarise their reports.';
const DELEGATE = 'Search for the topic, read the best page, book it, and report.';
const DELEGATE_NAMES = ['flights', 'hotels', 'cars', 'tours'];
/** The tools of each delegate, in the order in which the model calls them. Only `book` writes. */
const TOOL_NAMES = ['search', 'read', 'book'];

module.exports = { DELEGATE, DELEGATE_NAMES, SUPERVISOR, TOOL_NAMES };
