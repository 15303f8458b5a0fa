// Runs the rows without a failing process on PostgreSQL.
import { definePostgresCells } from './postgres-cells';
import { PLAIN_ROWS } from './rows';

definePostgresCells(PLAIN_ROWS);
