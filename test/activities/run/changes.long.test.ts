// Also runs the tests that CI leaves out.
import './changes.system.test';
