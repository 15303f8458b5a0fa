// Also runs the tests that CI leaves out.
import './replay.test';
