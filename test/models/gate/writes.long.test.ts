// Also runs the tests that CI leaves out.
import './writes.system.test';
