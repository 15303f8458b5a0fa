import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { NEEDS_ATTENTION_ATTRIBUTE } from '../../core/naming/names';

/** Time limit in ms for asking the server for its search attributes. */
const TIME_LIMIT = 2000;

/** Cached answers of {@link hasAttentionAttribute}, by client. */
const answers = new WeakMap<Client, Promise<boolean>>();

/**
 * Returns true if the namespace has the search attribute for tasks that wait for a person, with the type
 * Keyword. Asks the server once per client. Returns false if the server does not answer within 2 s. Never
 * rejects.
 */
export function hasAttentionAttribute(client: Client): Promise<boolean> {
  const known = answers.get(client) ?? ask(client);
  answers.set(client, known);
  return known;
}

async function ask(client: Client): Promise<boolean> {
  const deadline = Date.now() + TIME_LIMIT;
  const checks = [isListed, isAlias];
  for (const check of checks) {
    try {
      return await client.connection.withDeadline(deadline, () => check(client));
    } catch {
      // Temporal Cloud rejects calls to the operator service. Try the next check.
    }
  }
  return false;
}

const { name: ATTRIBUTE } = NEEDS_ATTENTION_ATTRIBUTE;

/**
 * Part of a visibility query that skips tasks known not to need attention. It keeps tasks without the search
 * attribute: their memo shows whether they need attention.
 */
export const MAY_NEED_ATTENTION = ` AND (${ATTRIBUTE} != "no" OR ${ATTRIBUTE} IS NULL)`;

async function isListed({ connection, options: { namespace } }: Client): Promise<boolean> {
  const { customAttributes } = await connection.operatorService.listSearchAttributes({ namespace });
  return customAttributes[ATTRIBUTE] === temporal.api.enums.v1.IndexedValueType.INDEXED_VALUE_TYPE_KEYWORD;
}

/**
 * Some servers store search attributes in database columns such as `Keyword01`, with the attribute's name as
 * an alias. Returns true if there is such an alias.
 */
async function isAlias({ connection, options: { namespace } }: Client): Promise<boolean> {
  const { config } = await connection.workflowService.describeNamespace({ namespace });
  const aliases = Object.entries(config?.customSearchAttributeAliases ?? {});
  return aliases.some(([column, alias]) => alias === ATTRIBUTE && /^Keyword\d+$/.test(column));
}

/** Makes {@link hasAttentionAttribute} return false, after the server has rejected the attribute. */
export function forgetAttentionAttribute(client: Client): void {
  answers.set(client, Promise.resolve(false));
}
