// Also runs the tests that CI leaves out.
import './hidden-text.system.test';
