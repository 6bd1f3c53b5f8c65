// Fuzzes the last third of the parsers.
import { describe } from "vitest";
import { fuzzShare } from "./fuzz-share.ts";

describe("the codec and the reference parsers", () => fuzzShare(3));
