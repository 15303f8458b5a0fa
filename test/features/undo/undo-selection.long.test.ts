// Also runs the tests that CI leaves out.
import './undo-selection.system.test';
