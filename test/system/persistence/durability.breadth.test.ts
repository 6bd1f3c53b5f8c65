// Runs the test of killed-under-load.test.ts with the other sync modes.
import { describe } from "vitest";
import { testKilledUnderLoad } from "../helpers/killed-under-load.ts";

describe("a node with --data", () => testKilledUnderLoad(["always", "no"]));
