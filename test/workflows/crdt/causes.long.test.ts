// Also runs the tests that CI leaves out.
import './causes.system.test';
