// Workers on a real server whose stores have a key. Temporal's payloads stay clear in these tests.
import { storedText } from '../../support/encryption';
import { expectEncryptedBatch, folder, useServer } from './encrypted-stage';

useServer();

test(
  'with a key from the start, no stored byte has a secret',
  () => expectEncryptedBatch(async () => storedText(folder.path)),
  300_000,
);
