// Also runs the tests that CI leaves out.
import './interruptions.system.test';
