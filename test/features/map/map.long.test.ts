// Also runs the tests that CI leaves out.
import './map.system.test';
