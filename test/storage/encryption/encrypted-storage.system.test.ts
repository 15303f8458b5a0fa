// Workers on a real server whose stores have a key. Temporal's payloads stay clear in these tests.
import { storedText } from '../../support/encryption';
import { testEncryptedBatch, folder, useServer } from './encrypted-stage';

useServer();

testEncryptedBatch(async () => storedText(folder.path));
