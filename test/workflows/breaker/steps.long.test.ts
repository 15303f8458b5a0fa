// Also runs the tests that CI leaves out.
import './steps.system.test';
