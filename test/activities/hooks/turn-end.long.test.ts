// Also runs the tests that CI leaves out.
import './turn-end.system.test';
