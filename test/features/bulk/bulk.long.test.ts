// Also runs the tests that CI leaves out.
import './bulk.system.test';
