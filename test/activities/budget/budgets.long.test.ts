// Also runs the tests that CI leaves out.
import './budgets.system.test';
