// Also runs the tests that CI leaves out.
import './long-agents.system.test';
