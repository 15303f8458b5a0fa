// Also runs the tests that CI leaves out.
import './dismiss.system.test';
