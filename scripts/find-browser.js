const { accessSync, constants, statSync } = require('node:fs');
const path = require('node:path');

const NAMES = ['chromium', 'chromium-browser', 'google-chrome'];
const MACOS_APPS = ['Google Chrome', 'Chromium'];

/**
 * Returns the path of a browser for the tests of the workbench: `CADRE_TEST_BROWSER`, or the first Chromium or Chrome on PATH
 * or in the application folders of macOS. Returns undefined if there is none.
 */
function findBrowser({ CADRE_TEST_BROWSER, PATH = '', HOME = '/' } = process.env) {
  if (CADRE_TEST_BROWSER) return CADRE_TEST_BROWSER;
  const folders = PATH.split(path.delimiter).filter(Boolean);
  const onPath = NAMES.flatMap((name) => folders.map((folder) => path.join(folder, name)));
  const apps = [HOME, '/'].flatMap((root) =>
    MACOS_APPS.map((name) => path.join(root, 'Applications', `${name}.app`, 'Contents', 'MacOS', name)),
  );
  return [...onPath, ...apps].find(isProgram);
}

function isProgram(file) {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

module.exports = { findBrowser };
