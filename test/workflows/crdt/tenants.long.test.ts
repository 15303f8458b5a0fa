// Also runs the tests that CI leaves out.
import './tenants.system.test';
