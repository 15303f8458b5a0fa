// Also runs the tests that CI leaves out.
import './speakers.system.test';
