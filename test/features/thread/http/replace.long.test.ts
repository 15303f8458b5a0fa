// Also runs the tests that CI leaves out.
import './replace.system.test';
