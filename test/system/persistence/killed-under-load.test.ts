// Kills a node with the default sync mode under load.
import { describe } from "vitest";
import { testKilledUnderLoad } from "../helpers/killed-under-load.ts";

describe("a node with --data", () => testKilledUnderLoad(["everysec"]));
