// Also runs the tests that CI leaves out.
import './delegate-reports.system.test';
