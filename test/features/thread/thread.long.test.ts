// Also runs the tests that CI leaves out.
import './thread.system.test';
