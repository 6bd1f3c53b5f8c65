// Runs before each test of the part `simulated`, so that it uses only the processor time that other
// tests leave. The worker cannot be started at this priority: vitest gives it 60 seconds to start,
// which a busy machine does not allow.
import { constants, setPriority } from "node:os";

setPriority(constants.priority.PRIORITY_LOW);
