// Also runs the tests that CI leaves out.
import './call-gate.system.test';
