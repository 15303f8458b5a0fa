// Also runs the tests that CI leaves out.
import './sleep.system.test';
